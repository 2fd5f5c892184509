// The fence watcher with a real API server and fence_dummy. The test plays the kubelets and the node controller.
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it, onTestFinished, vi } from 'vitest';
import { readHistory } from '../../src/change/engine/history.ts';
import type { WatchReport } from '../../src/change/fencing/report.ts';
import { watchNodes } from '../../src/change/fencing/watch.ts';
import type { KubeClient } from '../../src/cluster/kube/client.ts';
import { isFenced } from '../../src/cluster/kube/fence.ts';
import { readFenceWatcher } from '../../src/cluster/kube/fence-watcher.ts';
import { readNode } from '../../src/cluster/kube/read-node.ts';
import { silentContext } from '../../src/core/context.ts';
import { QuorateError } from '../../src/core/errors.ts';
import { createFleet, type Fleet } from '../../src/machines/fleet.ts';
import type { MachineDriver } from '../../src/machines/machine.ts';
import type { ClusterSpec, MachineSpec } from '../../src/spec/types.ts';
import { type ControlPlane, clientOf, startControlPlane } from '../assess/control-plane.ts';
import { makeSpec } from '../helpers/spec.ts';
import { until } from '../support/wait.ts';

vi.mock('../../src/cluster/observe/observe.ts', () => ({
  observe: async (_ctx: unknown, { machines }: Fleet) => ({
    machines: Object.fromEntries(
      machines.map(({ name }) => [name, { name, state: 'running', facts: { running: [], files: {} } }]),
    ),
  }),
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
let plane: ControlPlane;
let kube: KubeClient;

const machine = (_spec: ClusterSpec, { name, address }: MachineSpec) => ({
  name,
  address,
  exec: async (_ctx: unknown, argv: readonly string[]) => {
    if (boots.get(name) === undefined) throw new QuorateError('MACHINE_UNREACHABLE', name);
    const stdout = { 'read-boot': `${boots.get(name)}\n`, 'lock-holder': lockHolder }[argv[3] ?? ''] ?? '';
    return { exitCode: argv[0] === 'timeout' ? 124 : 0, stdout, stderr: '' };
  },
});
const fleet = createFleet(spec, () => ({ machine }) as unknown as MachineDriver);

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

function startWatcher(isDryRun = false) {
  const [reports, over] = [[] as WatchReport[], new AbortController()];
  const onReport = (report: WatchReport) => void reports.push(report);
  const options = { afterMs: 1, isDryRun, open: async () => fleet, connect: async () => kube, onReport };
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
      { deadlineMs: 90_000 },
    );
  return { reported, stop };
}

const eventsOf = async (name: string) =>
  (await kube.list('Event', { fieldSelector: `involvedObject.name=${name}` })).items.map(({ reason }) => reason).sort();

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
  await setNode('w1', 'Unknown');
  const { message } = await startWatcher(true).reported('DryRun');
  expect(message).toBe('would switch it off with fence_dummy, fence it, and switch it on');
  const maps = (await kube.list('ConfigMap')).items.filter(({ metadata }) => metadata?.name?.startsWith('quorate'));
  expect([powerOf('w1'), await eventsOf('w1'), await readFenceWatcher(kube), maps]).toEqual(['on', [], undefined, []]);
});

it("waits for another operator's run, then cycles the machine, and another watcher unfences it", async () => {
  lockHolder = JSON.stringify({ id: '1', who: 'ann@laptop', verb: 'up', process: { pid: 7 } });
  const watcher = startWatcher();
  expect((await watcher.reported('other-run')).message).toContain('ann@laptop is running quorate up');
  expect(await readFenceWatcher(kube)).toMatchObject({ state: 'alive', nodes: expect.arrayContaining(['w1']) });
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

it('fences with powerOffCommand, and leaves the machine off', async () => {
  await setNode('w3', 'Unknown');
  expect((await startWatcher().reported('Fenced')).message).toContain('it stays off');
  expect([isFenced(await readNode(kube, 'w3')), powerOf('w3')]).toEqual([true, 'off']);
});
