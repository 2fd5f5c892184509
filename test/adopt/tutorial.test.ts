// A tutorial's cluster behind ufw gets three control planes. Every repair is a hint that quorate has printed.
import { appendFileSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import type { DoctorReport } from '../../src/doctor/doctor.ts';
import { quorate } from '../support/cli.ts';
import { until } from '../support/wait.ts';
import { useShape } from './support/owned-cluster.ts';
import { VERSIONS } from './support/software.ts';
import { NODE_NAMES, nextPatch, OLD_NAME } from './support/tutorial.ts';

const PREFIX = '10.165.0';
const [VIP, OLD] = [`${PREFIX}.10`, `${OLD_NAME}:6443`];
const cluster = useShape('N', 'tut', PREFIX);
const { hosts, kubectl } = cluster;

/** On the owner's laptop, which has the old name in /etc/hosts. */
async function run(command: string, exitCode = 0): Promise<{ stdout: string; all: string }> {
  const under = ['unshare', '-m', 'sh', '-ec', 'cd "$0"; mount --bind hosts /etc/hosts; exec "$@"', hosts.directory];
  const result = await quorate(command.split(' '), { under, env: { ...cluster.env, KUBECONFIG: cluster.kubeconfig } });
  const all = `${result.stderr}\n${result.stdout}`;
  process.stdout.write(`$ quorate ${command}\n${all}\nexit ${result.exitCode} after ${result.durationMs} ms\n`);
  expect(result.exitCode, all).toBe(exitCode);
  return { stdout: result.stdout, all };
}

/** Fails for a hint that is neither a command nor a line of cluster.yaml. */
async function paste(hint: string): Promise<void> {
  const [, line] = /^write in cluster.yaml, below spec: (.*)/.exec(hint) ?? [];
  const [, names = '', script] = /^on (?:each of )?([\w, ]+): (.*)/.exec(hint) ?? [];
  if (line !== undefined) {
    for (const [key, value] of Object.entries(parse(line))) cluster.edit((file) => file.setIn(['spec', key], value));
  } else if (script !== undefined) {
    const places = Object.entries(NODE_NAMES).filter(([, name]) => names.split(', ').includes(name));
    await Promise.all(places.map(([host]) => hosts.run(host, 'runuser -l ubuntu -c "set -e; $(cat)"', script)));
  } else await run(`${/: quorate (.*)$/.exec(hint)?.[1] ?? expect.fail(`cannot paste: ${hint}`)} --yes`);
}

function hintsOf(output: string): readonly string[] {
  const [, text = ''] = /^ {2}hint: (.*(?:\n {8}.*)*)/m.exec(output) ?? [];
  return text.split('\n').map((line) => line.replace(/^ *(\d\. )?/, ''));
}

function writeAt(address: string): ReturnType<typeof cluster.write> {
  const writer = cluster.write();
  writer.use(address);
  return writer;
}

let hints: readonly string[] = [];

beforeAll(() => {
  writeFileSync(join(hosts.directory, 'hosts'), `127.0.0.1 localhost\n${PREFIX}.11 ${OLD_NAME}\n`);
  appendFileSync(cluster.env.QUORATE_SSH_CONFIG, `  IdentityFile ${hosts.ssh.keyPath}\n`);
});

describe('one control plane', () => {
  it('is adopted with the name that it has as its endpoint', async () => {
    expect((await run('adopt --yes', 4)).all).toContain('quorate adopt --ssh-user USER');
    const { all } = await run('adopt --ssh-user ubuntu --yes');
    expect(all).toContain(`the endpoint ${OLD_NAME} is a name for k8smaster alone`);
    expect(all).toContain(`quorate upgrade --to ${nextPatch(VERSIONS[0])}`);
  });

  it('has all obstacles in one plan, in doctor, and in the refusal of up', async () => {
    const edited = readFileSync(cluster.file, 'utf8')
      .replace(/^ {2}(controlPlaneEndpoint|loadBalancer): .*\n/gm, '')
      .replace(/# (?=(controlPlaneEndpoint|loadBalancer|previousEndpoints): )/g, '')
      .replace('FREE-ADDRESS', VIP)
      .replaceAll('role: worker', 'role: control-plane');
    writeFileSync(cluster.file, edited);
    const state = () => hosts.run('cp1', 'sha256sum /etc/kubernetes/pki/*.crt; pgrep -x "haproxy|etcd"');
    const before = await state();
    const { all } = await run('plan', 3);
    hints = hintsOf(all);
    expect(all).toMatch(/k8smaster, k8sworker1, k8sworker2: \w+ listens on port 8443/);
    expect(all).toContain('k8sworker2 is unreachable from k8smaster, k8sworker1: ufw drops 2379/tcp, 2380/tcp, VRRP');
    expect(hintsOf((await run('up --yes', 3)).all).toSorted()).toEqual(hints.toSorted());
    expect(await state()).toBe(before);
    const { checks } = JSON.parse((await run('doctor -o json', 3)).stdout) as DoctorReport;
    const failed = checks.filter(({ state }) => state === 'failed');
    expect(new Set(failed.map(({ id }) => id))).toEqual(new Set(['machine-reachability', 'machine-ports', 'plan']));
    for (const { evidence } of failed) expect(all).toContain(evidence.split('\n')[0]);
  });

  it('is still refused while something other than ufw separates the workers', async () => {
    for (const hint of hints) await paste(hint);
    const rules = `ip saddr ${PREFIX}.21 tcp dport 2380 drop; ip protocol 112 drop;`;
    await hosts.run('w2', 'nft -f -', `table ip other { chain in { type filter hook input priority 0; ${rules} }; }\n`);
    const { all } = await run('plan', 3).finally(() => hosts.run('w2', 'nft delete table ip other'));
    for (const [, fix = ''] of all.matchAll(/^warning: .*?; (on .*sudo ufw .*)/gm)) await paste(fix);
    expect(all).toMatch(/k8sworker2 is unreachable from .*k8sworker1.* on port 2380 and by VRRP\n/);
    expect(all).toContain('code: KUBEADM_UNFIT');
  });
});

let hasGrown = false;

it('grows to three, and keeps its writes and its database', async () => {
  const database = () => kubectl('get pod db-0 -o jsonpath={.metadata.uid}{..containerID}');
  const before = await database();
  const writer = writeAt(`${PREFIX}.11:6443`);
  const { all } = await run('up --yes');
  hasGrown = true;
  expect((await writer.stop()).lost).toEqual([]);
  expect(await database()).toBe(before);
  expect(all).not.toMatch(/ufw|could not be probed/);
});

describe('three control planes', () => {
  beforeEach(() => void expect(hasGrown).toBe(true));

  it.each(['w1', 'w2', 'cp1'])('take writes while %s has no power', async (host) => {
    const writer = writeAt(`${VIP}:9443`);
    await writer.awaitWrites(20);
    await hosts.kill(host);
    await writer.awaitWrites(100);
    const { lost } = await writer.stop();
    await hosts.start(host);
    expect(lost).toEqual([]);
    await until(`the API server of ${host} is ready`, () => kubectl('get --raw /readyz', host), { everyMs: 2000 });
    expect(await hosts.run(host, 'ufw status')).toContain('Status: active');
  });

  it('know the clients of the old name after cluster.yaml has lost it', async () => {
    cluster.edit((file) => file.deleteIn(['spec', 'previousEndpoints']));
    await run('up --yes');
    const { all } = await run('endpoint clients');
    expect(all).toContain(`${OLD}, a name for k8smaster, has`);
    expect(all).toContain('/home/ubuntu/.kube/config on k8smaster');
    expect(all).toContain(`${cluster.kubeconfig} on this host`);
    expect(all).not.toContain('a client at 10.244.');
    expect((await run('status')).all).toContain('survives 1 more failure');
  });
});
