// The watcher fences a machine at once if its BMC reports "off", and in no case that only looks alike.
// QUORATE_TEST_CUTS repeats the worker's power cut, and QUORATE_TEST_REPEATS the cases without a fence.
// QUORATE_TEST_PEER names a checkout whose watcher gets as many power cuts, in turn.
import { readFile, writeFile } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { execa } from 'execa';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { type Figures, renderColumns } from '../../bench/report.ts';
import { openFleet } from '../../src/change/open/open-fleet.ts';
import { COMPONENT_LEASES } from '../../src/cluster/kube/elections.ts';
import { silentContext } from '../../src/core/context.ts';
import { loadSpec } from '../../src/spec/load.ts';
import { podsOf } from '../life/applications/objects.ts';
import { DatabaseClient, postgresContainer } from '../life/applications/postgres.ts';
import { LAUNCHER, mustRun, quorate } from '../support/cli.ts';
import { type Admin, adminOf } from '../support/clients/admin.ts';
import { awaitDatabase, createDatabase, installOperator, OPERATOR_NAMESPACE } from '../support/clients/postgres.ts';
import { clusterFile, type Machine } from '../support/clusters.ts';
import { breakLink } from '../support/faults/link-faults.ts';
import { BMC_PASSWORD } from '../support/fencing/bmc.ts';
import { PASSWORD_FILE, type RackDevices, startRackDevices } from '../support/fencing/rack-devices.ts';
import { countServers } from '../support/fencing/servers.ts';
import * as timeline from '../support/fencing/timeline.ts';
import { useSshHosts } from '../support/hosts/ssh-hosts.ts';
import { San } from '../support/san/driver.ts';
import { postgresImage, postgresImages } from '../support/upstream/postgres-images.ts';
import { DEADLINE_MS, until } from '../support/wait.ts';

const CLUSTER = 'e2e-fast-fence';
const RACK = 'fast-hosts';
const FILE = clusterFile(CLUSTER);
const WORKERS = ['w1', 'w2'];
const PLANES = ['cp1', 'cp2', 'cp3'];
/** The test itself uses cp1. */
const WITH_BMC = [...WORKERS, 'cp2', 'cp3'];
const PORTS = { single: 30_432, replicated: 30_433 };
const SHOP = 'shop';
const SLOWLY = { everyMs: 2_000 };
const { QUORATE_TEST_CUTS, QUORATE_TEST_REPEATS, QUORATE_TEST_PEER: PEER } = process.env;
const LAUNCHERS: Readonly<Record<string, string>> = {
  quorate: LAUNCHER,
  ...(PEER && { peer: resolve(PEER, 'quorate') }),
};

const hosts = useSshHosts(RACK, '10.93.46', { controlPlanes: 3, workers: 2, installedFor: CLUSTER });
const { rack } = hosts;
const san = new San(rack, (host) => rack.machine(host).address);
let devices: RackDevices;
let admin: Admin;
let client: DatabaseClient;
let stopWatcher = async (): Promise<unknown> => undefined;
/** What the watcher has printed in this case. */
const lines: string[] = [];

const inRounds = (cases: object, rounds = '1') =>
  Array.from({ length: Number(rounds) }, (_, index) =>
    Object.keys(cases).map((title) => [title, index + 1] as const),
  ).flat();
const print = (text: string) => process.stdout.write(`${text}\n`);
const kubectl = (...args: readonly string[]) => admin.kubectl(...args);
const sources: timeline.Sources = { kubectl: (args) => kubectl(...args), run: (host, argv) => admin.run(host, argv) };
const logs = (pattern: RegExp) => until(`the watcher logs ${pattern}`, async () => pattern.test(lines.join('\n')));
const nodeOf = (...pod: readonly string[]) => kubectl('get', 'pods', ...pod, '-o', 'jsonpath={..spec.nodeName}');
const clientOf = (port: number) => new DatabaseClient(rack.machine('cp1').address, port);

/** Returns when it has checked all BMCs. */
async function startWatcher(launcher = LAUNCHER): Promise<void> {
  await stopWatcher();
  const watcher = execa(launcher, ['node', 'fence', '--watch', '-f', FILE], { all: true, reject: false });
  stopWatcher = () => (watcher.kill() ? watcher : Promise.resolve());
  // Its own times are whole seconds.
  createInterface(watcher.all).on('line', (line) => {
    lines.push(line.replace(/^\S+Z/, new Date().toISOString()));
    print(lines.at(-1) ?? '');
  });
  const lease = ['-n', 'kube-system', 'lease/quorate-fence-watcher', '-o', 'jsonpath={..annotations.*}'];
  await until(
    'the watcher covers them',
    async () => JSON.parse(await kubectl('get', ...lease)).nodes.length === WITH_BMC.length,
    SLOWLY,
  );
}

function statefulSet(name: string, container: object, pod?: object): object {
  return { apiVersion: 'apps/v1', kind: 'StatefulSet', metadata: { name }, spec: podsOf(name, container, pod) };
}

function nodePort(namespace: string, selector: object, port: number): object {
  const spec = { type: 'NodePort', selector, ports: [{ port: 5432, nodePort: port }] };
  return { apiVersion: 'v1', kind: 'Service', metadata: { name: 'outside', namespace }, spec };
}

beforeAll(async () => {
  devices = await startRackDevices(rack, WITH_BMC);
  await writeFile(join(dirname(FILE), PASSWORD_FILE), BMC_PASSWORD, { mode: 0o600 });
  const ssh = { user: 'root', keyPath: hosts.keyPath };
  clusterFile(CLUSTER, {
    machines: ({ name }: Machine) => ({ ssh, ...(WITH_BMC.includes(name) && { fencing: devices.settingsOf(name) }) }),
  });
  await mustRun(['up', '--yes', '-f', FILE]);
  const fleet = openFleet(silentContext(), (await loadSpec(FILE)).spec);
  admin = adminOf(silentContext(), { ...fleet, machine: (name) => rack.console(name) });
  const { reference, archive } = await postgresImage();
  const options = { stdin: await readFile(archive), timeoutMs: DEADLINE_MS };
  await Promise.all(WORKERS.map((name) => hosts.exec(name, ['ctr', '-n', 'k8s.io', 'images', 'import', '-'], options)));
  await san.start();
  await kubectl('cordon', 'w2');
  await admin.apply(
    ...(await san.volume('db')),
    statefulSet('db', postgresContainer(reference), {
      volumes: [{ name: 'data', persistentVolumeClaim: { claimName: 'db' } }],
    }),
    statefulSet('plain', { image: reference, command: ['sleep', '1000000'] }),
    nodePort('default', { app: 'db' }, PORTS.single),
  );
  await until('both pods are scheduled', async () => (await nodeOf('db-0', 'plain-0')) === 'w1 w1', SLOWLY);
  await kubectl('uncordon', 'w2');
  client = clientOf(PORTS.single);
  await client.untilWritten();
});

afterAll(async () => {
  await stopWatcher();
  await Promise.all([san.stop(), client?.stop(), devices?.stop()]);
});

describe("the worker with two StatefulSets' pods, CloudNativePG's primary and its only operator loses power", () => {
  const figures: Record<string, Figures[]> = {};
  let replicated: DatabaseClient;

  beforeAll(async () => {
    await postgresImages();
    await kubectl('cordon', 'w2');
    await installOperator(admin);
    const hasVolume = until('the primary has its volume', async () => (await admin.list('pv'))[1], SLOWLY);
    await Promise.all([
      createDatabase(admin, SHOP, { postgresql: { pg_hba: ['host all all all trust'] } }),
      hasVolume.then(() => kubectl('uncordon', 'w2')),
    ]);
    await admin.apply(nodePort(SHOP, { 'cnpg.io/instanceRole': 'primary' }, PORTS.replicated));
    replicated = clientOf(PORTS.replicated);
  });

  afterAll(async () => {
    print(renderColumns(figures));
    await replicated?.stop();
    // It would fail over by itself in the cases below.
    await kubectl('-n', SHOP, 'delete', 'clusters/db');
    await kubectl('-n', OPERATOR_NAMESPACE, 'delete', 'deployments', '--all');
    await kubectl('-n', SHOP, 'delete', 'pods', '--all', '--grace-period=1', '--wait=false');
    await until('its servers have stopped', async () => countServers(RACK) === 1, SLOWLY);
  });

  it('assess has named both of its risks', async () => {
    const { stdout } = await quorate(['assess', '-o', 'json', '-f', FILE]);
    const risks: readonly { code: string; message: string }[] = JSON.parse(stdout).risks;
    print(risks.map(({ message }) => message).join('\n'));
    expect(risks.map(({ code }) => code)).toEqual(expect.arrayContaining(['single-operator', 'cut-off-primary']));
  });

  it.each(inRounds(LAUNCHERS, QUORATE_TEST_CUTS))('%s fences it, round %d', async (title) => {
    const [primary] = await Promise.all([awaitDatabase(admin, SHOP), startWatcher(LAUNCHERS[title])]);
    await Promise.all([client.untilWritten(), replicated.untilWritten()]);
    const victim = await nodeOf('db-0');
    expect([await nodeOf('-n', SHOP, primary), await nodeOf('-n', OPERATOR_NAMESPACE)]).toEqual([victim, victim]);
    lines.length = 0;
    const cutMs = Date.now();
    await rack.cutPower(victim);
    try {
      figures[title] = [...(figures[title] ?? []), await followFailover(victim, cutMs)];
    } finally {
      await rack.switchOn(victim);
    }
    await logs(new RegExp(`${victim} Unfenced: `));
    await client.expectNothingLost();
    expect([devices.switched, await san.takeReports()]).toEqual([[], []]);
    if (title === 'quorate') expect(lines.join('\n')).toMatch(/ FoundOff: .*\n.* Fenced: .* leader Leases freed/);
  });

  async function followFailover(victim: string, cutMs: number): Promise<Figures> {
    const offMs = Date.now();
    const firstRow = (one: DatabaseClient) =>
      until('a row is acknowledged', async () => one.lastWriteMs > offMs && one.lastWriteMs, { everyMs: 100 });
    const [singleMs, replicatedMs] = await Promise.all([firstRow(client), firstRow(replicated)]);
    const fence = timeline.watcherMoments(lines, victim);
    const plain = await timeline.podMoments(sources, 'plain-0');
    const volume = await timeline.volumeMoments(sources, 'db', await nodeOf('db-0'), cutMs);
    const timelines: readonly (readonly timeline.Moment[])[] = [
      plain,
      [...(await timeline.podMoments(sources, 'db-0')), ...volume, ['PostgreSQL acknowledges a row', singleMs]],
      [...(await timeline.promotionMoments(sources, SHOP)), ['CloudNativePG acknowledges a row', replicatedMs]],
    ];
    for (const moments of timelines) print(`${timeline.renderTimeline(cutMs, [...fence, ...moments])}\n`);
    const since = (ms = Number.NaN) => (ms - cutMs) / 1000;
    return {
      'the node is fenced, s': since(fence.at(-1)?.[1]),
      "a StatefulSet's pod without a volume runs elsewhere, s": since(plain.at(-1)?.[1]),
      'PostgreSQL on an attached volume writes again, s': since(singleMs),
      'CloudNativePG writes again, s': since(replicatedMs),
    };
  }
});

it('fences a control plane that loses power, and leaves it no leader Lease', async () => {
  await startWatcher();
  const holders = () =>
    kubectl('-n', 'kube-system', 'get', 'leases', ...COMPONENT_LEASES, '-o', 'jsonpath={..holderIdentity}');
  const held = await holders();
  const victim = /cp[23]/.exec(held)?.[0] ?? 'cp2';
  lines.length = 0;
  const cutMs = Date.now();
  await rack.cutPower(victim);
  // On a slow host, the Leases expire before the fence.
  const left = await logs(new RegExp(`${victim} Fenced: `))
    .then(holders)
    .finally(() => rack.switchOn(victim));
  print(`the leaders were ${held}\n${timeline.renderTimeline(cutMs, timeline.watcherMoments(lines, victim))}`);
  await logs(new RegExp(`${victim} Unfenced: `));
  expect(lines.join('\n')).toContain(' FoundOff: ');
  expect([left.includes(victim), devices.switched]).toEqual([false, []]);
});

async function cutOff(names: readonly string[], seconds: number): Promise<void> {
  const mends = await Promise.all(names.map((name) => breakLink(rack, name, 'cut-off')));
  await sleep(seconds * 1000);
  await Promise.all(mends.map((mend) => mend()));
}

async function blockApi(seconds: number): Promise<void> {
  const rules = 'table inet outage { chain in { type filter hook input priority -400; tcp dport 6443 drop; }; }';
  const nft = (command: string) => Promise.all(PLANES.map((name) => hosts.inside(name, 'nft', command)));
  await nft(rules);
  await sleep(seconds * 1000);
  await nft('delete table inet outage');
}

async function lieAbout(victim: string): Promise<void> {
  const records = ['-n', 'kube-system', 'configmap/quorate-fencing'];
  await hosts.inside(victim, 'systemctl', 'stop', 'kubelet');
  devices.lieAbout(victim);
  await logs(new RegExp(`${victim} (FenceRefused|CheckFailed): .*reports "off"`));
  await hosts.inside(victim, 'systemctl', 'start', 'kubelet');
  await until('the device is recorded as wrong', async () =>
    (await kubectl('get', ...records, '-o', 'json')).includes(`${victim}_wrong`),
  );
  await stopWatcher();
  devices.lieAbout(undefined);
  await kubectl('patch', ...records, '-p', JSON.stringify({ data: { [`${victim}_wrong`]: null } }));
  await startWatcher();
}

/** Each outlasts a late heartbeat many times, and ends before the wait after which the watcher cuts the power. */
const FAULTS: Readonly<Record<string, (victim: string) => Promise<void>>> = {
  'a partition': (victim) => cutOff([victim], 20),
  'a switch that reboots for 30 s': () => cutOff([...PLANES, ...WORKERS], 30),
  'a saturated node': (victim) => rack.whileStarved(victim, () => sleep(15_000)),
  'an API outage': () => blockApi(15),
  'a BMC that lies about a reachable machine': lieAbout,
};

/** A controller manager runs, and has seen every node's heartbeat since that time. */
async function isCalm(sinceMs: number): Promise<boolean> {
  const renewed = (...leases: readonly string[]) => kubectl('get', ...leases, '-o', 'jsonpath={..renewTime}');
  const times = `${await renewed('-n', 'kube-node-lease', 'leases')} ${await renewed('-n', 'kube-system', 'lease/kube-controller-manager')}`;
  if (times.split(' ').some((time) => Date.parse(time) < sinceMs)) return false;
  return !(await kubectl('get', 'nodes', '-o', 'jsonpath={..taints[*].key}')).includes('node.kubernetes.io/');
}

describe('no fence and no second writer', () => {
  beforeAll(() => startWatcher());

  it.each(inRounds(FAULTS, QUORATE_TEST_REPEATS))('in %s, round %d', async (title) => {
    const victim = await nodeOf('db-0');
    let mostServers = 0;
    const sampler = setInterval(() => {
      mostServers = Math.max(mostServers, countServers(RACK));
    }, 500);
    lines.length = 0;
    try {
      await FAULTS[title]?.(victim);
      const endMs = Date.now();
      await until('the cluster is calm', () => isCalm(endMs), SLOWLY);
      await until(
        'the watcher watches',
        async () => !lines.findLast((line) => / (Paused|Watching): /.test(line))?.includes('Paused'),
      );
      await client.expectNothingLost();
    } finally {
      clearInterval(sampler);
    }
    expect(lines.filter((line) => / (FoundOff|PoweringOff|Fenced): /.test(line))).toEqual([]);
    expect([devices.switched, mostServers, await san.takeReports()]).toEqual([[], 1, []]);
  });
});
