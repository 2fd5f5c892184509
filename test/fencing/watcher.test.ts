// The fence watcher with a real API server and fence_dummy. The test plays the kubelets and the node controller.
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it, onTestFinished, vi } from 'vitest';
import { type FenceOptions, fenceNode } from '../../src/change/fencing/fence-node.ts';
import { readRecords } from '../../src/change/fencing/records.ts';
import { readHistory } from '../../src/change/records/history.ts';
import { isFenced, removeOutOfService, taintOutOfService } from '../../src/cluster/fencing/fence.ts';
import { readFenceWatcher } from '../../src/cluster/fencing/fence-watcher.ts';
import type { KubeClient } from '../../src/cluster/kube/client.ts';
import { readNode } from '../../src/cluster/observe/read-node.ts';
import { silentContext } from '../../src/core/context.ts';
import { QuorateError } from '../../src/core/errors.ts';
import type { WatchReport } from '../../src/fence-watcher/report.ts';
import { type WatchOptions, watchNodes } from '../../src/fence-watcher/watch.ts';
import { createFleet, type Fleet } from '../../src/machines/fleet.ts';
import type { MachineDriver } from '../../src/machines/machine.ts';
import type { ClusterSpec, MachineSpec } from '../../src/spec/types.ts';
import { type ControlPlane, clientOf, startControlPlane } from '../assess/control-plane.ts';
import { makeSpec } from '../helpers/spec/spec.ts';
import { until } from '../support/wait.ts';

vi.mock('../../src/cluster/observe/observe.ts', () => ({
  observe: async (_ctx: unknown, { machines }: Fleet) => ({
    machines: Object.fromEntries(
      machines.map(({ name }) => [name, { name, state: 'running', facts: { running: [], files: {} } }]),
    ),
  }),
}));

const hungDisks = vi.hoisted(() => new Set<string>());
vi.mock('../../src/cluster/machines/disk-writes.ts', async (original) => ({
  ...(await original<object>()),
  readDiskWrites: async (_ctx: unknown, _fleet: Fleet, name: string) =>
    hungDisks.has(name) ? [{ path: '/', state: 'hung', stalledMs: 90_000, latencyMs: 1 }] : [],
}));

const directory = mkdtempSync(join(tmpdir(), 'quorate-watcher-'));
const powerFile = (name: string) => join(directory, name);
const powerOf = (name: string) => readFileSync(powerFile(name), 'utf8');
const deviceOf = (name: string) => ({ agent: 'fence_dummy', options: { status_file: powerFile(name) } });
const spec: ClusterSpec = makeSpec({
  name: 'watched',
  workers: 3,
  overrides: {
    fencing: { devices: { w1: deviceOf('w1'), w2: deviceOf('w2') } },
    powerOffCommand: ['sh', '-c', 'printf off > "$QUORATE_MACHINE"'],
    file: join(directory, 'cluster.yaml'),
  },
});
const boots = new Map<string, string | undefined>();
let lockHolder = '';
let vitals = '3600 4 0.10 0.10 0.10 1/90 7';
const rebooted: string[] = [];
let plane: ControlPlane;
let kube: KubeClient;

const machine = (_spec: ClusterSpec, { name, address }: MachineSpec) => ({
  name,
  address,
  exec: async (_ctx: unknown, argv: readonly string[]) => {
    const isOff = powerOf(name) === 'off';
    if (isOff || boots.get(name) === undefined) throw new QuorateError('MACHINE_UNREACHABLE', name);
    if (argv[3] === 'reboot-once') rebooted.push(name);
    const boot = boots.get(name);
    const stdout =
      { 'read-boot': `${boot}\n`, 'lock-holder': lockHolder, vitals: `${boot} ${vitals}` }[argv[3] ?? ''] ?? '';
    return { exitCode: argv[0] === 'timeout' ? 124 : 0, stdout, stderr: '' };
  },
});
const fleetWith = (fencing: ClusterSpec['fencing']) =>
  createFleet({ ...spec, fencing }, () => ({ machine }) as unknown as MachineDriver);
let fleet = fleetWith(spec.fencing);

async function setNode(
  name: string,
  status: 'True' | 'False' | 'Unknown',
  bootID?: string,
  message = '',
): Promise<void> {
  boots.set(name, bootID);
  const path = `/api/v1/nodes/${name}`;
  const taints = (await readNode(kube, name)).taints.filter(({ key }) => !key.endsWith('/unreachable'));
  if (status === 'Unknown') taints.push({ key: 'node.kubernetes.io/unreachable', effect: 'NoSchedule' });
  const conditions = [{ type: 'Ready', status, message }];
  await plane.request('PATCH', `${path}/status`, { status: { conditions, nodeInfo: { bootID } } });
  await plane.request('PATCH', path, { spec: { taints } });
}

function startWatcher(isDryRun = false, more: Partial<WatchOptions> = {}) {
  const [reports, over] = [[] as WatchReport[], new AbortController()];
  const onReport = (report: WatchReport) => void reports.push(report);
  const options = { afterMs: 1, isDryRun, open: async () => fleet, connect: async () => kube, onReport, ...more };
  const ended = watchNodes({ ...silentContext(), signal: over.signal }, options);
  const stop = () => {
    over.abort();
    return ended;
  };
  onTestFinished(stop);
  const reported = (what: string) =>
    until(
      what,
      async () => {
        const found = reports.find(({ event, refusal }) => event === what || refusal === what);
        return found ?? Promise.reject(new Error(JSON.stringify(reports)));
      },
      { deadlineMs: 300_000 },
    );
  return { reported, reports, stop };
}

const eventsOf = async (name: string) =>
  (await kube.list('Event', { fieldSelector: `involvedObject.name=${name}` })).items.map(({ reason }) => reason).sort();

const untilCover = (cover: object) =>
  until(
    'the Lease has that cover',
    async () => {
      expect(await readFenceWatcher(kube)).toMatchObject(cover);
      return true;
    },
    { everyMs: 1_000 },
  );
const covering = (name: string) => ({ nodes: expect.arrayContaining([name]) });
const byHand = (name: string, confirm: FenceOptions['confirm'] = async () => {}) =>
  fenceNode(silentContext(), { fleet, kube: async () => kube }, name, { confirm });

async function revive(name: string, bootId: string): Promise<void> {
  writeFileSync(powerFile(name), 'on');
  await setNode(name, 'True', bootId);
}

beforeAll(async () => {
  vi.stubEnv('QUORATE_RUNTIME_DIR', directory);
  plane = await startControlPlane();
  kube = await clientOf(silentContext(), plane);
  for (const { name } of spec.machines) {
    writeFileSync(powerFile(name), 'on');
    await kube.create('create a node', 'Node', { metadata: { name } });
    await setNode(name, 'True', 'first');
  }
});
afterAll(async () => {
  await plane.stop();
  rmSync(directory, { recursive: true });
});

it('writes and switches nothing in a dry run', async () => {
  const watcher = startWatcher(true);
  await watcher.reported('Watching');
  await setNode('w1', 'Unknown');
  const { message } = await watcher.reported('DryRun');
  expect(message).toBe('would switch it off with fence_dummy, fence it, and switch it on');
  const maps = (await kube.list('ConfigMap')).items.filter(({ metadata }) => metadata?.name?.startsWith('quorate'));
  expect([powerOf('w1'), await eventsOf('w1'), await readFenceWatcher(kube), maps]).toEqual(['on', [], undefined, []]);
});

it("waits for another operator's run, then cycles the machine, and another watcher unfences it", async () => {
  lockHolder = JSON.stringify({ id: '1', who: 'ann@laptop', verb: 'up', process: { pid: 7 } });
  await setNode('w1', 'True', 'first');
  const watcher = startWatcher();
  await untilCover({ state: 'alive', ...covering('w1') });
  await setNode('w1', 'Unknown');
  expect((await watcher.reported('other-run')).message).toContain('ann@laptop is running quorate up');
  lockHolder = '';
  await watcher.reported('PoweredOn');
  await watcher.stop();
  expect([isFenced(await readNode(kube, 'w1')), powerOf('w1')]).toEqual([true, 'on']);
  await setNode('w1', 'True', 'second');
  await startWatcher().reported('Unfenced');
  await until('the Event is there', async () => (await eventsOf('w1')).find((reason) => reason === 'Unfenced'));
  expect(isFenced(await readNode(kube, 'w1'))).toBe(false);
  expect(await eventsOf('w1')).toEqual(['FenceRefused', 'Fenced', 'PoweredOn', 'PoweringOff', 'Unfenced']);
  expect((await readHistory(kube)).runs.at(-1)).toMatchObject({ verb: 'node fence --watch', outcome: 'refused' });
});

it('remembers a shutdown that the kubelet has announced, also as another watcher', async () => {
  await setNode('w2', 'False', 'first', 'node is shutting down');
  const watcher = startWatcher();
  await watcher.reported('Watching');
  await watcher.stop();
  await setNode('w2', 'Unknown');
  await startWatcher().reported('stopped');
  expect([isFenced(await readNode(kube, 'w2')), powerOf('w2')]).toEqual([false, 'on']);
  await setNode('w2', 'True', 'second');
});

it('waits for a machine that may be booting, because another has booted since its last heartbeat', async () => {
  await setNode('w3', 'Unknown');
  expect((await startWatcher().reported('booting')).message).toContain('w2 has just booted');
});

it('fences with powerOffCommand, and leaves the machine off', async () => {
  fleet = fleetWith({ ...spec.fencing, bootTime: '1s' });
  expect((await startWatcher().reported('Fenced')).message).toContain('it stays off');
  expect([isFenced(await readNode(kube, 'w3')), powerOf('w3')]).toEqual([true, 'off']);
});

it('follows an edit of cluster.yaml, and neither covers nor trusts a device that says "off"', async () => {
  const watcher = startWatcher();
  await watcher.reported('Watching');
  fleet = fleetWith({ bootTime: '1s', devices: { w1: deviceOf('wrong-plug') } });
  expect((await watcher.reported('CheckFailed')).message).toContain('reports "off" while the node is Ready');
  await until('the device is recorded', async () => (await readRecords(kube)).get('wrong', 'w1'));
  await setNode('w1', 'Unknown');
  expect((await watcher.reported('wrong-device')).message).toContain('quorate node fence w1 --confirm w1');
  await untilCover({ nodes: expect.not.arrayContaining(['w1']), problems: [{ node: 'w1' }], unfenceable: ['w1'] });
  fleet = fleetWith({ bootTime: '1s', devices: { w1: deviceOf('unchecked-plug') } });
  await watcher.reported('untrusted');
  const decline: FenceOptions['confirm'] = (_evidence, _pods, _warnings, device) => Promise.reject(device);
  await expect(byHand('w1', decline)).rejects.toMatchObject({ isTrusted: false });
  expect(isFenced(await readNode(kube, 'w1'))).toBe(false);
  await revive('w1', 'second');
});

it('restarts a machine with a hung disk once, through its second device, although two watchers run', async () => {
  const w1 = { agent: 'fence_none', options: {}, fallback: deviceOf('w1') };
  fleet = fleetWith({ bootTime: '1s', unhealthy: { diskStalled: '1s' }, devices: { w1 } });
  const watchers = [startWatcher(), startWatcher()];
  const events = () => watchers.flatMap(({ reports }) => reports.map(({ event }) => event));
  await untilCover({ ...covering('w1'), problems: [{ node: 'w1' }] });
  hungDisks.add('w1');
  await until('w1 is switched on', async () => events().find((event) => event === 'PoweredOn'));
  hungDisks.clear();
  await setNode('w1', 'True', 'third');
  await until('w1 is unfenced', async () => events().find((event) => event === 'Unfenced'));
  expect(events().filter((event) => event === 'PoweringOff')).toHaveLength(1);
});

it('fences a machine with a hung disk by hand, but not if it answers after its device has switched', async () => {
  await expect(byHand('w1')).rejects.toThrow('still answers');
  hungDisks.add('w1');
  expect(await byHand('w1')).toMatchObject({ evidence: 'agent' });
  await revive('w1', 'fourth');
  await removeOutOfService(kube, 'w1');
  writeFileSync(powerFile('swapped'), 'on');
  fleet = fleetWith({ devices: { w1: deviceOf('swapped') } });
  await expect(byHand('w1')).rejects.toThrow('reports "off", but it runs commands');
  expect(isFenced(await readNode(kube, 'w1'))).toBe(false);
  hungDisks.clear();
});

it('never uses that device again, also when its victim is back and the node has been replaced', async () => {
  writeFileSync(powerFile('swapped'), 'on');
  await (await readRecords(kube)).keepOnly(['w2', 'w3']);
  fleet = fleetWith({ unhealthy: { diskStalled: '1s' }, devices: { w1: deviceOf('swapped') } });
  hungDisks.add('w1');
  const watcher = startWatcher();
  expect((await watcher.reported('wrong-device')).message).toContain('reported "off", but the machine answered');
  await watcher.reported('CheckFailed');
  await expect(byHand('w1')).rejects.toThrow('is not used');
  expect(powerOf('swapped')).toBe('on');
  hungDisks.clear();
});

it('finds a device wrong whose machine returns in the boot that it claims to have ended', async () => {
  writeFileSync(powerFile('other'), 'on');
  fleet = fleetWith({ devices: { w1: deviceOf('other') } });
  await setNode('w1', 'Unknown', 'fourth');
  boots.delete('w1');
  await byHand('w1');
  writeFileSync(powerFile('other'), 'on');
  await setNode('w1', 'True', 'fourth');
  const watcher = startWatcher();
  await until('the device is recorded', async () => (await readRecords(kube)).get('cut', 'w1') === undefined);
  await watcher.stop();
  await removeOutOfService(kube, 'w1');
  expect((await startWatcher().reported('CheckFailed')).message).toContain('but the machine kept its boot ID');
});

it('leaves a NotReady node alone while it boots or is busy, and then reboots it without a power cut', async () => {
  fleet = fleetWith({ unhealthy: { notReady: '1s' }, devices: { w1: deviceOf('w1') } });
  await kube.delete('forget all boots', 'ConfigMap', { namespace: 'kube-system', name: 'quorate-fencing' });
  const watcher = startWatcher();
  await untilCover({ ...covering('w1'), problems: [] });
  vitals = '300 4 0.10 0.10 0.10 1/90 7';
  await setNode('w1', 'False', 'fourth');
  expect((await watcher.reported('booting')).message).toContain('it booted');
  vitals = '3600 4 50.00 20.00 9.00 60/900 7';
  await watcher.reported('busy');
  expect(rebooted).toEqual([]);
  vitals = '3600 4 0.10 0.10 0.10 1/90 7';
  await until('w1 is asked to reboot', async () => rebooted[0]);
  await watcher.stop();
  await setNode('w1', 'False', 'fourth', 'node is shutting down');
  const next = startWatcher();
  await next.reported('Watching');
  await setNode('w1', 'Unknown');
  await until('it waits', async () => (await readRecords(kube)).get('refused', 'w1')?.reasons.at(-1) === 'booting');
  await setNode('w1', 'True', 'fifth');
  await until('the reboot is over', async () => (await readRecords(kube)).get('reboot', 'w1') === undefined);
  expect([
    rebooted,
    powerOf('w1'),
    next.reports.filter(({ node, refusal }) => node === 'w1' && refusal === 'stopped'),
  ]).toEqual([['w1'], 'on', []]);
});

it('unfences a node after a year, by the record of an earlier release', async () => {
  await taintOutOfService(kube, await readNode(kube, 'w2'));
  const stored = { at: '2025-01-01T00:00:00.000Z', bootId: 'second', restarts: false, attemptsMs: [1] };
  const data = {
    w2_progress: JSON.stringify({ ...stored, step: 'boot' }),
    gone_progress: JSON.stringify({ ...stored, step: 'off' }),
    cp1_progress: JSON.stringify(stored),
  };
  await plane.request('PATCH', '/api/v1/namespaces/kube-system/configmaps/quorate-fencing', { data });
  const records = await readRecords(kube);
  expect(['gone', 'w2', 'cp1'].map((name) => records.get('progress', name)?.phase)).toEqual([
    'powered-off',
    'awaiting-boot',
    'finished',
  ]);
  await revive('w2', 'third');
  expect((await startWatcher().reported('Unfenced')).node).toBe('w2');
});

it('reads its credentials again when the API refuses them', async () => {
  const get = () => Promise.reject(new QuorateError('KUBE_FAILED', 'Unauthorized', { data: { status: 401 } }));
  const clients: KubeClient[] = [{ ...kube, get }];
  const watcher = startWatcher(true, { connect: async () => clients.pop() ?? kube });
  expect((await watcher.reported('Paused')).message).toContain('Unauthorized');
  await watcher.reported('Watching');
});
