// A home lab whose control planes serve their own endpoint. A script stands in for kube-vip.

import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import type { AdoptionReport } from '../../src/adopt/report.ts';
import type { HealthReport } from '../../src/cli/commands/health.ts';
import { FAMILIES } from '../../src/core/error-codes.ts';
import type { Diagnosis } from '../../src/diagnosis/diagnose.ts';
import { until } from '../support/wait.ts';
import { json, save } from './support/backups.ts';
import { planned } from './support/clients.ts';
import { installKubeVip, kubeVipDaemonSet, MANIFESTS, putKeepalived, putKubeVip } from './support/endpoint-pods.ts';
import { changedLines, useShape } from './support/owned-cluster.ts';

const [NAME, PREFIX] = ['ado', '10.152.0'];
const VIP = `${PREFIX}.10`;
const PLANES = ['cp1', 'cp2', 'cp3'];
const KINDS = 'namespaces,configmaps,secrets,serviceaccounts,clusterroles,clusterrolebindings,deployments,daemonsets';

const c = useShape('O', NAME, PREFIX);
const { hosts, kubectl } = c;
const devices: Record<string, string> = { cp1: 'host0', cp2: 'host0', cp3: 'host0' };

const soon = (what: string, holds: () => Promise<unknown>) =>
  until(what, async () => (await holds()) || undefined, { deadlineMs: 150_000, everyMs: 2_000 });
const onAll = <T>(act: (host: string) => Promise<T>) => Promise.all(PLANES.map(act));
const state = async () => [...(await c.files()), ...(await kubectl(`get ${KINDS} -A -o name`)).split('\n')];
const dryRun = async () => JSON.parse((await c.adopt('--dry-run', '-o', 'json')).stdout) as AdoptionReport;
const logsOn = (host: string) => kubectl(`-n kube-system logs --tail 1 etcd-${host}`);
const nodeAddress = (host: string) => kubectl(`get node ${host} -o jsonpath={.status.addresses[0].address}`);

async function holders(): Promise<string> {
  const held = await onAll((host) => hosts.run(host, `ip -o address show to ${VIP}`));
  return PLANES.filter((_host, index) => held[index] !== '').join();
}

async function rename(host: string, device: string): Promise<void> {
  await hosts.asOwner(host, ['interface', devices[host] ?? '', device, hosts.prefix]);
  devices[host] = device;
}

/** Waits for the state and the detail of a health condition, and returns those of all. */
async function awaitCondition(id: string, wanted: RegExp): Promise<Record<string, string>> {
  let all: Record<string, string> = {};
  await soon(`${id} is ${wanted}`, async () => {
    const { conditions } = await json<HealthReport>(c, 'health');
    all = Object.fromEntries(conditions.map((one) => [one.id, `${one.state}: ${one.detail}`]));
    process.stdout.write(`${id} ${all[id]}\n`);
    return wanted.test(all[id] ?? '');
  });
  return all;
}

async function expectFailover(programs: string): Promise<void> {
  const { failover } = await awaitCondition('owners-balancer', new RegExp(`^ok: ${programs} on cp1, cp2, cp3$`));
  expect.soft(failover).toBe('ok: survives 1 more failure');
}

/** `program` fails on cp2 and cp3. */
async function expectOnlyFirst(program: string): Promise<void> {
  await soon('cp1 holds the address', async () => (await holders()) === 'cp1');
  await awaitCondition('failover', new RegExp(`^failed: the loss of cp1 breaks the endpoint.*${program}.*cp2.*cp3`));
  const { exitCode, stderr } = await c.attempt('machine', 'reboot', 'cp1', '--yes');
  expect(exitCode).not.toBe(0);
  expect(stderr).toMatch(new RegExp(`breaks the endpoint.*${program} does not run.*API_SERVERS_AT_RISK`, 's'));
}

describe('the adoption', () => {
  let before: readonly string[] = [];
  let processes: readonly string[] = [];

  it('only inspects until the owner agrees, also with a kubeconfig that is rejected', async () => {
    await rename('cp2', 'ens18');
    await putKubeVip(hosts, 'cp2', 'ens18');
    [before, processes] = [await state(), await c.processes()];
    const text = readFileSync(c.kubeconfig, 'utf8');
    writeFileSync(c.kubeconfig, text.replace(/client-certificate-data: .*\n.*client-key-data: .*/, 'token: expired'));
    const { machines, findings } = await dryRun();
    writeFileSync(c.kubeconfig, text);
    expect(machines.map(({ address, reached }) => reached && address)).toEqual(PLANES.map((one) => hosts.address(one)));
    expect(findings.map(({ id }) => id)).toContain('kubeconfig-unusable');
    expect(existsSync(c.file)).toBe(false);
    expect((await c.adopt()).stderr).toContain('CONFIRMATION_NEEDED');
    expect(readFileSync(c.file, 'utf8')).toContain('allowSchedulingOnControlPlanes: true');
    expect(changedLines(before, await state())).toEqual([]);
  });

  it('adds only new files, restarts nothing, and needs no change after that', async () => {
    expect((await c.adopt('--yes')).exitCode).toBe(0);
    expect(changedLines(before, await state()).filter((line) => /^- (?!.*ld\.so\.cache)/.test(line))).toEqual([]);
    const tools = 'systemctl is-active quorate-backup.timer; command -v etcdctl || echo hidden';
    expect(await hosts.run('cp1', tools)).toMatch(/^active\nhidden/);
    expect(JSON.parse((await c.adopt('--yes', '-o', 'json')).stdout)).toMatchObject({ adopted: true, changes: 0 });
    await c.run('doctor');
  });

  it('is not destroyed by down', async () => {
    const { exitCode, stderr } = await c.attempt('down', '--yes');
    expect(exitCode).not.toBe(0);
    expect(stderr).toContain('quorate release');
  });

  it("is not changed by a file with another cluster's UID", async () => {
    const text = readFileSync(c.file, 'utf8');
    writeFileSync(c.file, text.replace(/id: .*/, 'id: aaaaaaaa-0000-0000-0000-000000000000'));
    const { stderr } = await c.attempt('up', '--yes');
    writeFileSync(c.file, text);
    expect(stderr).toContain('FOREIGN_MACHINE');
  });

  it('leaves nothing after a release, which takes two runs while a machine is unreachable', async () => {
    const etcdctl = '/proc/$(pgrep -x etcd)/root/usr/local/bin/etcdctl --cacert ca.crt --cert peer.crt --key peer.key';
    const keys = () => hosts.run('cp1', `cd /etc/kubernetes/pki/etcd; ${etcdctl} get --prefix --keys-only /quorate/`);
    expect.soft(await keys()).toContain('cp1');
    await hosts.run('cp3', `ip route add blackhole ${PREFIX}.1/32`);
    expect.soft((await c.attempt('release', '--yes')).exitCode).toBe(FAMILIES.incomplete);
    await hosts.run('cp3', 'ip route flush type blackhole');
    expect(await c.run('release', '--yes')).toContain('cp3');
    expect([await keys(), changedLines(before, await state()), await c.processes()]).toEqual(['', [], processes]);
    expect(await c.run('release', '--yes')).toContain('no reachable machine has anything of quorate');
  });
});

describe('the report', () => {
  it('does not take the virtual IP for the machine whose kubelet reports it', async () => {
    rmSync(c.file);
    const first = await holders();
    const restart = (flags: string) =>
      hosts.run(first, `echo KUBELET_EXTRA_ARGS=${flags} > /etc/default/kubelet; systemctl restart kubelet`);
    await restart(`--node-ip=${VIP}`);
    await soon('its Node has the virtual IP', async () => (await nodeAddress(first)) === VIP);
    await hosts.run(first, `rm ${MANIFESTS}/kube-vip.yaml`);
    await soon('another machine holds it', async () => !['', first].includes(await holders()));
    await putKubeVip(hosts, first, devices[first]);
    const { machines, findings } = await dryRun();
    await restart(`--node-ip=${hosts.address(first)}`);
    expect(machines.map(({ address, reached }) => reached && address)).toEqual(PLANES.map((one) => hosts.address(one)));
    expect(JSON.stringify(findings)).not.toMatch(/member remove|no-endpoint/);
    expect(findings.find(({ id }) => id === 'address-changed')).toMatchObject({
      text: expect.stringContaining(`the kubelet of ${first} reports the virtual IP`),
      next: expect.stringContaining(`--node-ip=${hosts.address(first)}`),
    });
    await soon('its Node has its own address', async () => (await nodeAddress(first)) === hosts.address(first));
  });

  it('stops at an etcd alarm before a machine changes, with a repair that works', async () => {
    const before = await c.files();
    await hosts.asOwner('cp1', ['no_space']);
    await soon('the virtual IP is gone', async () => (await holders()) === '');
    expect((await c.adopt('--yes')).stderr).toContain('quorate adopt --host');
    const { exitCode, stdout } = await c.adopt('--yes', '--host', hosts.address('cp2'));
    expect.soft(exitCode).toBe(FAMILIES.precondition);
    expect.soft(stdout).toMatch(/alarm NOSPACE.*\n *next: quorate etcd alarms clear\n/);
    expect.soft(stdout).not.toContain('your kubeconfig');
    expect.soft(changedLines(before, await c.files())).toEqual([]);
    await c.run('etcd', 'alarms', 'clear', '--yes');
    await soon('the virtual IP is back', holders);
    expect((await c.adopt('--yes')).exitCode).toBe(0);
  });
});

describe('kube-vip as a static pod', () => {
  it('cannot fail over with a wrong interface on two machines, and the third is not rebooted', async () => {
    await Promise.all(['cp2', 'cp3'].map((host) => putKubeVip(hosts, host, 'eth9')));
    await expectOnlyFirst('kube-vip');
    expect.soft(await c.run('status')).toMatch(/survives no failure.*virtual IP on cp1/s);
    await soon('diagnose quotes the new pod, which starts after the old one has ended', async () => {
      const { situations } = await json<Diagnosis>(c, 'diagnose');
      return situations.some(({ machine, lastError }) => machine === 'cp3' && lastError?.text.includes('eth9 is not'));
    });
    expect.soft((await c.attempt('reset', 'cp1', '--yes')).stderr).toContain('only cp1 can hold the virtual IP');
    await Promise.all(['cp2', 'cp3'].map((host) => putKubeVip(hosts, host, devices[host])));
    await expectFailover('kube-vip');
  });

  it('names a pending serving request with the command that approves it', async () => {
    await hosts.run('cp2', 'rm /var/lib/kubelet/pki/kubelet-server-*; systemctl restart kubelet');
    const { kubelets = '' } = await awaitCondition('kubelets', /^failed: .*fail on cp2: .* is pending; next: quorate/);
    await expect(logsOn('cp2')).rejects.toThrow('tls: internal error');
    await kubectl(/cp2: [^;]*; next: quorate kubectl ([^;]*)/.exec(kubelets)?.[1] ?? '');
    await soon('kubectl logs works', () => logsOn('cp2'));
  });

  it('gets a new machine with another interface, a serving certificate and no backend', async () => {
    // As after a conversion by hand, these still have the address of the first machine.
    const maps = ['-n kube-system get configmap kube-proxy', '-n kube-public get configmap cluster-info'];
    for (const map of maps)
      await kubectl('replace -f -', 'cp1', (await kubectl(`${map} -o json`)).replaceAll(VIP, hosts.address('cp1')));
    await hosts.add('cp3');
    devices.cp3 = 'host0';
    await rename('cp3', 'enp1s0');
    await installKubeVip(hosts, 'cp3');
    const writer = c.write();
    const { exitCode, stderr } = await c.attempt('machine', 'replace', 'cp3', '--yes');
    expect([exitCode, (await writer.stop()).lost]).toEqual([0, []]);
    expect.soft(stderr).not.toMatch(/backend|for the load balancer|drain its node/);
    expect.soft(await logsOn('cp3')).not.toBe('');
    for (const map of maps) expect.soft(await kubectl(`${map} -o json`)).toContain(`//${VIP}:6443`);
    expect.soft(await planned(c)).toBe(0);
    await expectFailover('kube-vip');
  });

  it('renews and defragments by its timers', async () => {
    const serial = () => hosts.run('cp2', 'openssl x509 -noout -serial -in /etc/kubernetes/pki/apiserver.crt');
    const before = await serial();
    const renew = 'set -a; . /etc/quorate/renewal.env; RENEW_BELOW_DAYS=366 /usr/local/lib/quorate/renew-certificates';
    expect(await hosts.run('cp2', renew)).toContain('ok: renewed apiserver ');
    expect(await serial()).not.toBe(before);
    const said = await onAll((host) => hosts.run(host, '/usr/local/lib/quorate/defragment-etcd 2>&1'));
    expect(said.filter((text) => !text.startsWith("skipped: the etcd leader's machine"))).toEqual(['']);
  });

  it('is restored on a host whose interface has another name, with a certificate that has expired', async () => {
    await hosts.asOwner('cp1', ['expire', 'apiserver-kubelet-client']);
    const archive = await save(c);
    await kubectl('create configmap lost');
    await rename('cp3', 'enp2s0');
    await c.run('restore', archive, '--confirm', NAME);
    expect(await kubectl('get configmap lost --ignore-not-found -o name')).toBe('');
    expect(await hosts.run('cp3', `cat ${MANIFESTS}/kube-vip.yaml; ls /data/etcd`)).toMatch(/enp2s0.*before-restore/s);
    await c.run('certs', 'check');
    await expectFailover('kube-vip');
  });
});

describe('other layouts', () => {
  it('kube-vip as a DaemonSet', async () => {
    await kubectl('-n kube-system create serviceaccount kube-vip');
    await kubectl('-n kube-system create role kube-vip --verb get,create,update --resource leases');
    await kubectl('-n kube-system create rolebinding kube-vip --role kube-vip --serviceaccount kube-system:kube-vip');
    await onAll((host) => hosts.run(host, `rm ${MANIFESTS}/kube-vip.yaml`));
    await kubectl('apply -f -', 'cp1', kubeVipDaemonSet(hosts));
    await kubectl('-n kube-system rollout status daemonset/kube-vip-ds --timeout 150s');
    await expectFailover('kube-vip');
    await kubectl('apply -f -', 'cp1', kubeVipDaemonSet(hosts, 'host0'));
    await expectOnlyFirst('kube-vip');
  });

  it('keepalived and HAProxy as static pods', async () => {
    await kubectl('-n kube-system delete --cascade=foreground daemonset/kube-vip-ds configmap/quorate-cluster');
    await onAll((host) => putKeepalived(hosts, host, devices[host] ?? ''));
    const settings = await kubectl('-n kube-system get configmap kubeadm-config -o json');
    await kubectl('replace -f -', 'cp1', settings.replace(`${VIP}:6443`, `${VIP}:8443`));
    await soon('a machine holds the address', holders);
    expect((await c.adopt('--force', '--yes')).exitCode).toBe(0);
    await expectFailover('keepalived and haproxy');
    await hosts.run('cp2', 'sed -i "s/interface .*/interface eth9/" /etc/keepalived/*.conf; pkill -xo keepalived');
    await hosts.run('cp3', 'echo nonsense >> /etc/haproxy/haproxy.cfg; pkill -KILL -x haproxy; pkill -xo keepalived');
    await expectOnlyFirst('keepalived');
  });
});
