// `node fence --watch` with fence_ipmilan and a simulated BMC for each worker. Each step needs the one before it.
// The cluster is that of `quorate init`, with the fields `fencing`.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { constants, tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { providerOf } from '../../bench/machines.ts';
import type { Findings } from '../../src/assess/findings.ts';
import type { WatchReport } from '../../src/change/fencing/report.ts';
import { machineNamed, openFleet } from '../../src/change/open-cluster.ts';
import type { CoreV1Event, V1Node } from '../../src/cluster/kube/api-types.ts';
import { silentContext } from '../../src/core/context.ts';
import { findByName } from '../../src/core/per-object.ts';
import { allCgroups, cgroupPids, signalQuietly } from '../../src/machines/local/cgroups.ts';
import { readHostFacts } from '../../src/machines/local/host-facts.ts';
import { initPid } from '../../src/machines/local/local-machine.ts';
import { renderClusterYaml } from '../../src/spec/init.ts';
import { parseSpec } from '../../src/spec/load.ts';
import { adminOf } from '../support/admin.ts';
import { BMC_OPTIONS, BMC_PASSWORD, type Bmc, startBmc } from '../support/bmc.ts';
import { mustRun, quorate, start } from '../support/cli.ts';
import { deploySharedDatabase, type SharedDatabase } from '../support/shared-database.ts';
import { buildForSuite } from '../support/suite-cluster.ts';
import { postgresImage } from '../support/upstream/postgres-images.ts';
import { until } from '../support/wait.ts';

const INIT = renderClusterYaml({ name: 'fencing', subnet: '10.93.0.0/24' });
const THIS_HOST = '10.93.0.1';
const WORKERS = ['worker1', 'worker2'];
const PLANES = ['cp1', 'cp2', 'cp3'];
const CYCLE = ['PoweringOff', 'Fenced', 'PoweredOn', 'Unfenced'];
/** Several rounds of a watcher. */
const QUIET_MS = 9_000;
const directory = mkdtempSync(join(tmpdir(), 'quorate-fencing-'));
const FILE = join(directory, 'cluster.yaml');

const ctx = silentContext();
const fleet = openFleet(ctx, parseSpec(INIT).spec);
const admin = adminOf(ctx, fleet);
const { kubectl } = admin;
const run = async (...args: readonly string[]) => (await mustRun([...args, '-f', FILE])).stdout;
const say = (text: string) => process.stdout.write(`${text}\n`);
const bmcs = new Map<string, Bmc>();
const switched = () =>
  WORKERS.flatMap(
    (name) =>
      bmcs
        .get(name)
        ?.switched()
        .map((to) => `${name} ${to}`) ?? [],
  );
let watchers: ReturnType<typeof start>[] = [];
let reports: WatchReport[] = [];
let database: SharedDatabase;
/** The worker that has the database at first, and the other. */
let [first, second] = ['', ''];

function startWatcher(...flags: readonly string[]): void {
  const watcher = start(['node', 'fence', '--watch', '-o', 'json', '-f', FILE, ...flags]);
  watchers.push(watcher);
  void (async () => {
    for await (const line of watcher.iterable({ from: 'all' })) {
      say(line);
      if (line.includes('"FenceReport"')) reports.push(JSON.parse(line));
    }
  })();
}

async function stopWatchers(signal: 'SIGTERM' | 'SIGKILL'): Promise<readonly (number | undefined)[]> {
  for (const watcher of watchers) watcher.kill(signal);
  const ended = await Promise.all(watchers);
  [watchers, reports] = [[], []];
  return ended.map(({ exitCode }) => exitCode);
}

/** `what`: an event, or the reason of a refusal. */
const reported = (node: string | undefined, what: string) =>
  until(`a watcher reports ${what}`, async () =>
    reports.find((one) => one.node === node && (one.event === what || one.refusal === what)),
  );

/** The rules end with the machine's boot. */
function cutOff(name: string, peer = '0.0.0.0/0'): Promise<string> {
  const chain = (hook: string, match: string) =>
    `chain ${hook} { type filter hook ${hook} priority -400; ${match} ${peer} drop; }\n`;
  const rules = chain('prerouting', 'iifname "host0" ip saddr') + chain('postrouting', 'oifname "host0" ip daddr');
  return admin.run(name, ['nft', '-f', '-'], `table ip cut {\n${rules}}\n`);
}
const reconnect = (name: string) => admin.run(name, ['nft', 'delete', 'table', 'ip', 'cut']);

/** As the drill machine-hang does: its kernel still accepts connections. */
async function freeze(name: string): Promise<void> {
  const spared = [
    await initPid('fencing', name),
    findByName(await providerOf(fleet).status(ctx, fleet.spec), name)?.pid,
  ];
  const pids = (await Promise.all(allCgroups(await readHostFacts(), 'fencing', name).map(cgroupPids))).flat();
  for (const pid of new Set(pids)) if (!spared.includes(pid)) signalQuietly(pid, constants.signals.SIGSTOP);
}

const nodeOf = (pod: string) => kubectl('get', 'pod', pod, '-o', 'jsonpath={.spec.nodeName}');
const fenced = async () =>
  (await admin.list<V1Node>('nodes')).filter(({ spec }) => spec?.taints?.some(({ key }) => /out-of-service/.test(key)));
const eventsOf = async (name: string) =>
  (
    await admin.list<CoreV1Event>(
      'events',
      '--field-selector',
      `source=quorate-fence-watcher,involvedObject.name=${name}`,
    )
  )
    .map(({ reason = '' }) => reason)
    .sort();

/** Its pod prints a line for each start. */
async function deployWithLocalVolume(node: string): Promise<void> {
  const labels = { app: 'local' };
  const command = ['bash', '-c', 'echo started >> /data/starts; cat /data/starts; exec sleep 9999'];
  const volumeMounts = [{ name: 'data', mountPath: '/data' }];
  const containers = [{ name: 'main', image: (await postgresImage()).reference, command, volumeMounts }];
  const template = {
    metadata: { labels },
    spec: { containers, terminationGracePeriodSeconds: 1, nodeSelector: { 'kubernetes.io/hostname': node } },
  };
  const claim = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Mi' } } };
  const spec = {
    selector: { matchLabels: labels },
    template,
    volumeClaimTemplates: [{ metadata: { name: 'data' }, spec: claim }],
  };
  await admin.apply({ apiVersion: 'apps/v1', kind: 'StatefulSet', metadata: { name: 'local' }, spec });
}

beforeAll(async () => {
  await postgresImage();
  const [provider, { spec }] = [providerOf(fleet), fleet];
  const shared = {
    expectWatcher: true,
    agent: 'fence_ipmilan',
    passwordFile: 'password',
    options: { ...BMC_OPTIONS, power_timeout: 10 },
  };
  let text = INIT.replace('  machines:', `  fencing: ${JSON.stringify(shared)}\n  machines:`);
  for (const name of WORKERS) {
    const bmc = await startBmc({
      isOn: async () => findByName(await provider.status(ctx, spec), name)?.state === 'running',
      set: (isOn) => provider[isOn ? 'start' : 'kill'](ctx, spec, machineNamed(fleet, name)),
    });
    bmcs.set(name, bmc);
    text = text.replace(`name: ${name},`, `name: ${name}, fencing: { options: { ipport: ${bmc.port} } },`);
  }
  writeFileSync(FILE, text);
  writeFileSync(join(directory, 'password'), BMC_PASSWORD, { mode: 0o600 });
  const remove = await buildForSuite('fencing', FILE);
  return () => remove().then(() => rmSync(directory, { recursive: true }));
});
afterAll(async () => {
  await stopWatchers('SIGKILL');
  for (const bmc of bmcs.values()) await bmc.stop();
});

it('shows in status that a watcher is alive, and assess counts on it', async () => {
  database = await deploySharedDatabase(admin);
  startWatcher();
  startWatcher();
  first = await nodeOf('db-0');
  second = WORKERS.find((name) => name !== first) ?? '';
  await deployWithLocalVolume(second);
  await reported(undefined, 'Watching');
  const assess = quorate(['assess', '--lose', `node=${first}`, '-o', 'json', '-f', FILE]);
  expect(await run('status')).toMatch(/Fencing +a watcher is alive .*: 5 nodes, fenced after 30 s/);
  const { applications } = JSON.parse((await assess).stdout) as Findings;
  // The model cannot know that the hostPath is shared. Without a watcher, the cause is `statefulset`.
  expect(applications.find(({ name }) => name === 'default/db')?.weakest).toMatchObject({ cause: 'volume' });
});

it('moves PostgreSQL from a worker that is cut off, never runs it twice, and loses no acknowledged row', async () => {
  await cutOff(first);
  const cutMs = Date.now();
  await reported(first, 'Fenced');
  const writtenMs = await until(
    'it takes writes',
    async () => (await database.acknowledged()).find((ms) => ms > cutMs),
    { everyMs: 2000 },
  );
  say(`PostgreSQL takes writes again after ${((writtenMs - cutMs) / 1000).toFixed(1)} s`);
  const presence = await database.presence();
  expect(presence.map(({ node }) => node).filter((node, index, all) => node !== all[index - 1])).toEqual([
    first,
    second,
  ]);
  expect(presence.findLast(({ node }) => node === first)?.ms).toBeGreaterThan(cutMs);
  const acknowledged = await database.acknowledged();
  const stored = new Set(await database.stored());
  expect(acknowledged.filter((ms) => !stored.has(ms))).toEqual([]);
  say(`0 of ${acknowledged.length} acknowledged rows lost`);
  await kubectl('delete', 'pod/client', 'statefulset/db', '--wait=false');
});

it('restarts and unfences that worker once, although two watchers run', async () => {
  await reported(first, 'Unfenced');
  const lines = async () => JSON.parse(await run('runs', 'list', '-o', 'json')).changes as { what?: string }[];
  await until('the history is complete', async () => (await lines()).find(({ what }) => what?.includes('Unfenced')));
  const history = (await lines()).flatMap(({ what = '' }) =>
    CYCLE.filter((one) => what.startsWith(`${first}: ${one}`)),
  );
  expect(history.reverse()).toEqual(CYCLE);
  expect((await eventsOf(first)).filter((reason) => reason !== 'FenceRefused')).toEqual([...CYCLE].sort());
  expect([switched(), await fenced()]).toEqual([[`${first} off`, `${first} on`], []]);
  expect(await stopWatchers('SIGTERM')).toEqual([0, 0]);
  expect(await kubectl('-n', 'kube-system', 'get', 'leases')).not.toContain('quorate-fence-watcher');
});

it('brings back a frozen worker with its local volume and its pod, although the watcher is killed half-way', async () => {
  const log = (text: string) =>
    until('its pod runs', async () => (await kubectl('logs', 'local-0')) === text || undefined, { everyMs: 2000 });
  startWatcher('--after', '3s');
  await log('started');
  await freeze(second);
  const frozenMs = Date.now();
  await until('it is switched off', async () => bmcs.get(second)?.switched()[0], { everyMs: 50 });
  await stopWatchers('SIGKILL');
  startWatcher('--after', '3s');
  await reported(second, 'Unfenced');
  await log('started\nstarted');
  say(`the frozen worker runs its pod again after ${((Date.now() - frozenMs) / 1000).toFixed(1)} s`);
  expect(bmcs.get(second)?.switched()).toEqual(['off', 'on']);
});

async function expectUntouched(): Promise<void> {
  expect([switched().length, await fenced()]).toEqual([4, []]);
}

it('leaves a worker alone whose kubelet is stopped', async () => {
  await admin.run(first, ['systemctl', 'stop', 'kubelet']);
  await reported(first, 'alive');
  await expectUntouched();
});

it('leaves a worker alone whose device does not respond', async () => {
  bmcs.get(first)?.pause(true);
  await cutOff(first);
  await reported(first, 'device');
  await expectUntouched();
});

it('leaves the workers alone when all are cut off', async () => {
  await cutOff(second);
  await reported(first, 'too-many');
  bmcs.get(first)?.pause(false);
  await reported(second, 'too-many');
  await sleep(QUIET_MS);
  await expectUntouched();
});

it('does nothing while the watcher is cut off, although it reaches the device', async () => {
  await Promise.all(PLANES.map((name) => cutOff(name, THIS_HOST)));
  await reconnect(second);
  await reported(undefined, 'Paused');
  await kubectl('wait', `node/${second}`, '--for=condition=Ready', '--timeout=9m');
  await sleep(QUIET_MS);
  await expectUntouched();
  await reconnect(first);
  await admin.run(first, ['systemctl', 'start', 'kubelet']);
  await kubectl('wait', `node/${first}`, '--for=condition=Ready', '--timeout=9m');
  reports = [];
  await Promise.all(PLANES.map(reconnect));
  await reported(undefined, 'Watching');
  expect((await eventsOf(first)).filter((reason) => reason === 'FenceRefused').length).toBeGreaterThanOrEqual(3);
});

it('leaves a worker alone that machine reboot has taken down', async () => {
  // Like a server that tests its memory, it stays away until the watcher has seen it.
  const unit = '[Service]\nTimeoutStartSec=0\nExecStartPre=/bin/sh -c "until [ -e /run/tested ]; do sleep 1; done"\n';
  await admin.run(
    first,
    ['sh', '-c', 'cd /etc/systemd/system; mkdir -p kubelet.service.d; cat > kubelet.service.d/slow.conf'],
    unit,
  );
  const reboot = run('machine', 'reboot', first, '--yes');
  await Promise.race([reported(first, 'cordoned'), reboot]);
  await admin.run(first, ['touch', '/run/tested']);
  await reboot;
  await reported(first, 'cordoned');
  await expectUntouched();
});

it('restarts a control plane that has lost its power, through the driver of local machines', async () => {
  await run('machine', 'kill', 'cp2', '--yes');
  expect((await reported('cp2', 'PoweredOn')).message).toContain('the driver of local machines');
  await reported('cp2', 'Unfenced');
  await expectUntouched();
});
