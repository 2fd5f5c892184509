// A cluster on stand-ins for Ubuntu Server, operated over SSH by two colleagues who are not root and have only the
// release archive. Each step needs the one before it.
import { mkdir, mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { beforeAll, describe, expect, it } from 'vitest';
import { goArch } from '../../src/artifacts/platform.ts';
import type { StatusReport } from '../../src/cluster/status/status.ts';
import type { DrillReport } from '../../src/drills/judging/report-model.ts';
import { workloadPod } from '../../src/drills/probes/workload.ts';
import { NODE_BALANCER_SOCKET } from '../../src/node/paths.ts';
import { makeSpec } from '../helpers/spec/spec.ts';
import { ROOT, VERSION } from '../support/cli.ts';
import { clusterYaml, type Differences, type Machine } from '../support/clusters.ts';
import { makeOperator, type Operator } from '../support/hosts/operator.ts';
import { useSshHosts } from '../support/hosts/ssh-hosts.ts';
import { DEADLINE_MS, until } from '../support/wait.ts';

const CLUSTER = 'e2e-ssh';
const PLANES = ['cp1', 'cp2', 'cp3'];
const ALL = [...PLANES, 'w1'];
const [FIRST_ENDPOINT, SECOND_ENDPOINT] = ['10.93.0.10:6443', '10.93.0.9:6443'];
const NODE_PORT = 30080;

const hosts = useSshHosts('e2e-hosts', '10.93.0', { controlPlanes: 3, likeUbuntu: true });
const { inside, asFirmware } = hosts;
let alice: Operator;
let bob: Operator;
let scratch = '';
let backup = '';
let settings: Differences = {};

/** Changes the cluster.yaml that both have. It names no user and no key. */
async function edit(more: Differences, labels: object = {}): Promise<void> {
  settings = { ...settings, ...more };
  const machines = ({ name, role }: Machine) => ({
    ssh: { host: name },
    ...(role === 'worker' ? { kubelet: { shutdownGracePeriod: '45s' } } : { labels }),
  });
  for (const operator of [alice, bob]) await operator.writeClusterFile(clusterYaml(CLUSTER, settings, { machines }));
}

beforeAll(async () => {
  scratch = await mkdtemp(join(tmpdir(), 'quorate-ssh-'));
  const release = [`RELEASE_DIR=${scratch}/release`, `PLATFORMS=linux-${goArch()}`, 'NODE_FROM=npm'];
  await execa('make', ['release', ...release], { cwd: ROOT });
  const install = async (directory: string) => {
    await mkdir(directory);
    await execa('sh', ['-c', 'tar -xzf release/*.tar.gz --strip-components 1 -C "$0"', directory], { cwd: scratch });
  };
  const aliases = hosts.machines.map(({ name, address }) => `Host ${name}\n  HostName ${address}\n`).join('');
  const common = { key: hosts.keyPath, install, timeFactor: process.env.QUORATE_TIME_FACTOR };
  alice = await makeOperator('ssh-alice', { ...common, sshConfig: `User alice\n${aliases}` });
  bob = await makeOperator('ssh-bob', { ...common, sshConfig: `User bob\n${aliases}  ProxyJump cp1\n` });
  await edit({});
  return async () => {
    if (process.env.QUORATE_TEST_KEEP !== undefined) return;
    await Promise.all([alice.remove(), bob.remove(), rm(scratch, { recursive: true })]);
  };
});

const attempt = (...args: readonly string[]) => alice.run(args);
const must = (...args: readonly string[]) => alice.must(args);
const kubectl = (...args: readonly string[]) => alice.kubectl(args);
const expectHealthy = () => must('health', '--wait', '10m');
const status = async () => JSON.parse(await must('status', '-o', 'json')) as StatusReport;
const shell = async (name: string, script: string, user = 'root') =>
  (await hosts.exec(name, ['runuser', '-l', user, '-c', script], { timeoutMs: 3 * DEADLINE_MS })).stdout.trim();
const onAll = (script: string) => Promise.all(ALL.map((name) => shell(name, script)));

/** Pastes each printed ufw command into a shell on the hosts that it names. */
async function followFixes(output: string): Promise<void> {
  const fixes = [...output.matchAll(/\bon (?:each of )?([\w, ]+): (.*sudo ufw .*)/g)];
  expect(fixes, output).not.toEqual([]);
  for (const [, names = '', command = ''] of fixes)
    await Promise.all(names.split(', ').map((name) => shell(name, command, 'alice')));
}

/** Returns the node of the pod, once it serves at a NodePort of every machine in `names`. */
async function servedFrom(names: readonly string[] = ALL): Promise<string> {
  for (const { address } of hosts.machines.filter(({ name }) => names.includes(name))) {
    const url = `http://${address}:${NODE_PORT}/health`;
    await until(`${url} responds`, async () => (await fetch(url, { signal: AbortSignal.timeout(5000) })).ok);
  }
  return kubectl('get', 'pod', 'db-0', '-o', 'jsonpath={.spec.nodeName}');
}

/** A StatefulSet that prefers the worker. */
function application(): string {
  const labels = { app: 'db' };
  const preference = { matchFields: [{ key: 'metadata.name', operator: 'In', values: ['w1'] }] };
  const spec = {
    ...workloadPod(makeSpec({ overrides: { kubernetesVersion: VERSION } })),
    tolerations: ['node-role.kubernetes.io/control-plane', 'CriticalAddonsOnly'].map((key) => ({
      key,
      operator: 'Exists',
    })),
    affinity: { nodeAffinity: { preferredDuringSchedulingIgnoredDuringExecution: [{ weight: 100, preference }] } },
  };
  const set = { selector: { matchLabels: labels }, template: { metadata: { labels }, spec } };
  const service = { type: 'NodePort', selector: labels, ports: [{ port: 8080, nodePort: NODE_PORT }] };
  const Corefile = '.:1053 {\n health :8080\n ready :8181\n}\n';
  const items = [
    { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'corefile' }, data: { Corefile } },
    { apiVersion: 'apps/v1', kind: 'StatefulSet', metadata: { name: 'db' }, spec: set },
    { apiVersion: 'v1', kind: 'Service', metadata: { name: 'db' }, spec: service },
  ];
  return JSON.stringify({ apiVersion: 'v1', kind: 'List', items });
}

describe('hosts over SSH', () => {
  it('have the tools and services of Ubuntu Server, and no login for root', async () => {
    const services = 'systemctl is-active systemd-networkd systemd-resolved unattended-upgrades';
    const script = `install --version; sudo --version 2>&1; readlink -f /bin/awk /bin/sh; ufw status; ${services}`;
    await onAll('systemctl is-system-running --wait; systemctl start ssh.service');
    for (const output of await onAll(`${script}; sshd -T | grep permitrootlogin`))
      expect(output).toMatch(
        /uutils coreutils\) 0\.8\.0.*sudo-rs.*mawk.*dash.*Status: active.*(\nactive){3}\npermitrootlogin no/s,
      );
  });

  it('are refused unchanged while ufw admits only the TCP ports of Kubernetes, until the printed fix has run', async () => {
    await onAll('ufw allow from 10.93.0.0/24 to any port 6443,2379:2380,10250 proto tcp');
    const refused = await attempt('up', '--yes');
    for (const text of ['MACHINE_UNFIT', '8472/udp', 'VRRP', 'forwarded']) expect(refused.all).toContain(text);
    expect(await onAll('ls -d /etc/quorate/cluster /var/lib/quorate /usr/sbin/haproxy; true')).toEqual(
      ALL.map(() => ''),
    );
    await followFixes(refused.all);
    const warned = await must('doctor');
    expect(warned).toContain('NodePort');
    await followFixes(warned);
    expect(await must('doctor')).not.toContain('sudo ufw');
  });

  it('become a healthy cluster with one command; a second one finds nothing to do, also for a colleague', async () => {
    const { exitCode, all } = await attempt('up', '--yes');
    expect(exitCode, all).toBe(0);
    expect(all).not.toMatch(/\(node:\d+\)/);
    expect(await must('up', '--yes')).toContain('nothing to do');
    // ssh passes no options on to a jump host, so its key must be known.
    await bob.must(['machine', 'exec', 'cp1', '--', 'true']);
    expect(await bob.must(['up', '--yes'])).toContain('nothing to do');
    expect(await shell('w1', 'journalctl -u ssh')).toContain('Accepted publickey for bob from 10.93.0.11');
    await expectHealthy();
    expect(await status()).toMatchObject({ quorum: { voters: 3 }, machines: ALL.map((name) => ({ name })) });
    await alice.kubectl(['apply', '-f', '-'], application());
    expect(await servedFrom()).toBe('w1');
  });

  it('give pods a longer shutdown than unattended-upgrades allows', async () => {
    const property =
      'org.freedesktop.login1 /org/freedesktop/login1 org.freedesktop.login1.Manager InhibitDelayMaxUSec';
    expect(await shell('w1', `busctl get-property ${property}`)).toBe('t 45000000');
    for (const locks of await onAll('systemd-inhibit --list')) expect(locks).toContain('kubelet');
  });

  it('keep etcd, pods and the virtual IP when needrestart follows a new libc, and ufw and networkd restart', async () => {
    const processes = () => onAll('pgrep -x "etcd|kube-apiserver|coredns|flanneld"');
    const [before, balancer] = [await processes(), await shell('cp1', 'pgrep -x haproxy')];
    await onAll('DEBIAN_FRONTEND=noninteractive apt-get install -qy --reinstall libc6');
    expect(await shell('cp1', 'pgrep -x haproxy')).not.toBe(balancer);
    await expectHealthy();
    await onAll('systemctl restart systemd-networkd systemd-resolved ufw && ufw reload');
    await expectHealthy();
    expect((await status()).endpoint.vipHolders).toHaveLength(1);
    expect(await processes()).toEqual(before);
    await servedFrom();
    expect(await must('up', '--yes')).toContain('nothing to do');
  });

  it('save a backup, which a control plane can rehearse', async () => {
    await kubectl('create', 'secret', 'generic', 'kept', '--from-literal=word=plain');
    backup = JSON.parse(await must('backup', 'save', '--to', alice.home, '-o', 'json')).path;
    expect(await must('backup', 'verify', 'latest')).toContain('is intact');
    await must('backup', 'rehearse', '--on', 'cp2');
  });

  it('move to another endpoint', async () => {
    await edit({ controlPlaneEndpoint: SECOND_ENDPOINT, previousEndpoints: [FIRST_ENDPOINT] });
    await must('up', '--yes');
    // The kubelet stays with its node's load balancer, whose last resort is the endpoint.
    expect(await shell('w1', `echo show stat | socat stdio ${NODE_BALANCER_SOCKET}`)).toContain(SECOND_ENDPOINT);
    expect(await shell('cp1', 'kubectl --kubeconfig /etc/kubernetes/admin.conf cluster-info')).toContain(
      SECOND_ENDPOINT,
    );
    await expectHealthy();
  });

  it('reboot once each', async () => {
    const boots = async () => (await onAll('journalctl -q --list-boots | wc -l')).map(Number);
    const before = await boots();
    const reboot = must('machine', 'reboot', '--yes');
    await asFirmware(reboot);
    await reboot;
    expect(await boots()).toEqual(before.map((count) => count + 1));
    await expectHealthy();
    await servedFrom();
    expect(await must('up', '--yes')).toContain('nothing to do');
  });

  it('are fenced only when they are off, and the pod of a StatefulSet moves', async () => {
    await kubectl('delete', 'pod', 'db-0');
    expect(await servedFrom()).toBe('w1');
    const fence = ['node', 'fence', 'w1', '--yes'];
    expect((await attempt(...fence, '--confirm', 'w1')).all).toContain('it runs commands');
    await hosts.cutPower('w1');
    expect((await attempt(...fence)).exitCode).not.toBe(0);
    expect(await kubectl('get', 'node', 'w1', '-o', 'jsonpath={.spec.taints}')).not.toContain('out-of-service');
    await must(...fence, '--confirm', 'w1');
    expect(PLANES).toContain(await servedFrom(PLANES));
    await hosts.switchOn('w1');
    await must('node', 'unfence', 'w1');
    await expectHealthy();
  });

  it('go back to the backup from before the endpoint changed', async () => {
    await kubectl('delete', 'secret', 'kept');
    await must('restore', backup, '--confirm', CLUSTER);
    await expectHealthy();
    expect(await kubectl('get', 'secret', 'kept', '-o', 'jsonpath={.data.word}')).toBe(btoa('plain'));
    await servedFrom();
    expect(await must('up', '--yes')).toContain('nothing to do');
  });

  it('run flannel without iptables, which a node that joined by hand may lack', async () => {
    await inside('w1', 'mv', '/usr/sbin/iptables', '/usr/sbin/ip6tables', '/root/');
    try {
      await inside('w1', 'rm', '/run/flannel/subnet.env');
      await kubectl('delete', 'pod', '--namespace=kube-flannel', '--field-selector=spec.nodeName=w1');
      const lease = await until('flanneld has a lease', () => inside('w1', 'cat', '/run/flannel/subnet.env'));
      expect(lease.stdout).toContain('FLANNEL_SUBNET=');
    } finally {
      await inside('w1', 'mv', '/root/iptables', '/root/ip6tables', '/usr/sbin/');
    }
    await expectHealthy();
  });

  it('are operated over SSH alone while port 6443 is closed to this host', async () => {
    const rule = 'type filter hook input priority -10; ip saddr 10.93.0.1 tcp dport 6443 drop;';
    for (const name of PLANES) await inside(name, 'nft', `table inet outside { chain input { ${rule} }; }`);
    try {
      await expectHealthy();
      const nodes = await kubectl('get', 'nodes', '-o', 'name');
      expect(nodes.split('\n')).toEqual(ALL.map((name) => `node/${name}`));
      expect(await must('up', '--yes')).toContain('nothing to do');
      const drill = await attempt('drill', 'run', 'api-server-kill', '--beyond-tolerance', '--yes');
      expect(drill.all).toContain('only over SSH');
    } finally {
      for (const name of PLANES) await inside(name, 'nft', 'delete', 'table', 'inet', 'outside');
    }
  });

  it('lose their power in a drill: silent first, then restarted by force', async () => {
    const before = (await inside('w1', 'cat', '/proc/1/stat')).stdout;
    const drill = attempt('drill', 'run', 'workers-all-power-off', '--beyond-tolerance', '--yes', '-o', 'json');
    await asFirmware(drill);
    const { stdout, all } = await drill;
    const [run] = (JSON.parse(stdout || expect.fail(all)) as DrillReport).scenarios;
    // Its limits are for hosts that share no cores; that the workload was away is what silence alone can bring about.
    expect(run?.runs.flatMap(({ error }) => error ?? [])).toEqual([]);
    expect(run?.checks.filter(({ verdict }) => verdict === 'fail')).toEqual([]);
    expect(run?.spreads.find(({ expectation }) => expectation.metric.name === 'acknowledged')?.max).toBe(0);
    expect((await inside('w1', 'cat', '/proc/1/stat')).stdout).not.toBe(before);
    expect(await attempt('drill', 'heal')).toMatchObject({
      exitCode: 0,
      stdout: expect.stringMatching(/no drill faults/),
    });
    await expectHealthy();
  });

  it('are changed as far as they answer: one that does not is named, and the exit code is its own', async () => {
    await inside('w1', 'systemctl', 'stop', 'ssh.service', 'ssh.socket');
    await inside('w1', 'pkill', '^sshd').catch(() => {});
    await edit({}, { rack: 'r7' });
    const run = await attempt('apply', '--yes', '-f', 'cluster.yaml');
    expect(run.exitCode, run.all).toBe(12);
    expect(run.stdout).toContain('w1 was skipped');
    const node = await kubectl('get', 'node', 'cp1', '-o', 'jsonpath={.metadata.labels.rack}');
    expect(node).toBe('r7');
    await inside('w1', 'systemctl', 'start', 'ssh.service');
    expect((await attempt('apply', '--yes', '-f', 'cluster.yaml')).exitCode).toBe(0);
  });

  it('keep an operator on another host away while one is at work', async () => {
    const holder = {
      id: 'somebody',
      who: 'eve@elsewhere',
      verb: 'up',
      process: { pid: 1, startTicks: '1', bootId: 'another-host' },
    };
    const lock = `somebody\n${JSON.stringify(holder)}\n`;
    for (const name of PLANES)
      await inside(
        name,
        'sh',
        '-c',
        'mkdir -p /run/quorate && printf %s "$1" > /run/quorate/operator.lock',
        'sh',
        lock,
      );
    // As fresh as a heartbeat for as long as the command takes to look at it.
    for (const name of PLANES) await inside(name, 'touch', '-d', '10 minutes', '/run/quorate/operator.lock');
    await edit({}, { rack: 'r8' });
    const run = await attempt('apply', '--yes', '-f', 'cluster.yaml');
    expect(run.exitCode).toBe(3);
    expect(run.all).toContain('eve@elsewhere is running quorate up');
    // Without a heartbeat for longer than any operator that is alive.
    for (const name of PLANES) await inside(name, 'touch', '-d', '2 minutes ago', '/run/quorate/operator.lock');
    expect((await attempt('apply', '--yes', '-f', 'cluster.yaml')).exitCode).toBe(0);
  });

  it('are left as they were found by down, with their backups and ufw', async () => {
    const firewall = () => onAll('iptables -S | grep -E "ufw|^-P" | sort');
    const before = await firewall();
    expect(await must('down', '--yes')).toContain(`: ${ALL.join(', ')}`);
    const paths =
      '/etc/kubernetes /etc/quorate /usr/local/bin/kubelet /var/lib/etcd/member /var/lib/kubelet/config.yaml ' +
      '/var/lib/quorate/* /etc/systemd/logind.conf.d';
    const left = await onAll(
      `ls -d ${paths}; pgrep -l "kube|etcd|containerd|haproxy|keepalived"; nft list tables | grep -v ' filter$'; true`,
    );
    expect(new Set(left.filter((text) => text !== ''))).toEqual(new Set(['/var/lib/quorate/backups']));
    expect(await firewall()).toEqual(before);
    expect(await readFile(join(alice.home, 'cluster.yaml'), 'utf8')).toContain(CLUSTER);
  });

  it("pass the weekly workflow's script, which makes its runner a cluster", async () => {
    const files = join(scratch, 'home.tar');
    await execa('tar', ['-cf', files, '-C', alice.home, 'quorate', '.cache', '-C', ROOT, 'scripts/ci']);
    await hosts.upload('w1', files, '/var/tmp/home.tar');
    await shell('w1', 'apt-get install -qy libatomic1');
    // The script's own network must lead nowhere.
    await shell('w1', 'apt-get install -qy --download-only haproxy keepalived age && ip route flush default');
    const factor = `QUORATE_TIME_FACTOR=${process.env.QUORATE_TIME_FACTOR ?? ''}`;
    const script = `tar -xf /var/tmp/home.tar && CI=true ${factor} sh scripts/ci/ssh-host.sh quorate/quorate`;
    expect(await shell('w1', script, 'alice')).toContain('cluster runner is healthy');
  });
});
