import { once } from 'node:events';
import { createServer } from 'node:http';
import { execa } from 'execa';
import { expect, it, onTestFinished, vi } from 'vitest';
import { AGENT_SOCKET, agentBacklog } from '../../../../../src/cluster/cilium/startup.ts';
import { awaitStartup, startupNotes } from '../../../../../src/cluster/health/startup/await.ts';
import { reconnectingGateways } from '../../../../../src/cluster/health/startup/gateway.ts';
import { isStarting } from '../../../../../src/cluster/health/startup/pods.ts';
import type { V1Pod } from '../../../../../src/cluster/kube/api-types.ts';
import { connectKube } from '../../../../../src/cluster/kube/connect.ts';
import type { Observation } from '../../../../../src/cluster/observed.ts';
import { silentContext } from '../../../../../src/core/context.ts';
import type { Machine } from '../../../../../src/machines/machine.ts';
import type { ClusterSpec } from '../../../../../src/spec/types.ts';
import { startApi } from '../../../../helpers/api/kube-server.ts';
import { recordingContext } from '../../../../helpers/context.ts';
import { hasProgram } from '../../../../helpers/machines/programs.ts';
import { healthyCluster } from '../../../../helpers/observed.ts';
import { recordingTools } from '../../../../helpers/recording-tools.ts';
import { ciliumNetworking, makeSpec } from '../../../../helpers/spec/spec.ts';
import { useDirectory } from '../../../../helpers/system/directory.ts';
import { skipPauses } from '../../../../helpers/system/pauses.ts';

vi.mock('../../../../../src/cluster/kube/connect.ts', () => ({ connectKube: vi.fn() }));
skipPauses();

const spec: ClusterSpec = { ...makeSpec({ controlPlanes: 1, workers: 1 }), networking: ciliumNetworking() };
const directory = useDirectory();
const KNOWN = 'endpoint ready\naddress 10.42.1.5/32 4711 shop/friend-1';
const ago = (seconds: number): string => new Date(Date.now() - 1000 * seconds).toISOString();

/** Ready for that many seconds, or in that state. */
function friend(state: number | object, more: object = {}): V1Pod {
  const ready = typeof state === 'number';
  const ownerReferences = [{ kind: 'DaemonSet', name: 'friend', controller: true }];
  return {
    metadata: { namespace: 'shop', name: 'friend-1', ownerReferences },
    spec: { nodeName: 'w1', restartPolicy: 'Always', ...more },
    status: {
      podIP: '10.42.1.5',
      conditions: [{ type: 'Ready', status: ready ? 'True' : 'False', lastTransitionTime: ago(ready ? state : 0) }],
      containerStatuses: [{ ready, containerID: `containerd://${'a'.repeat(64)}`, state: ready ? {} : state }],
    },
  } as unknown as V1Pod;
}

type Moment = () => { readonly pods?: readonly V1Pod[]; readonly output?: string };

/** Kubelets started a minute ago. Each list of pods sees the next moment, and the clock moves only by polls. */
async function cluster(moments: readonly Moment[], changes: Partial<ClusterSpec> = {}) {
  const ctx = recordingContext();
  const observed = await healthyCluster(spec);
  const startMs = (observed.machines.w1?.facts?.units['kubelet.service']?.activeSinceMs ?? 0) + 60_000;
  const clock = { polls: 0 };
  Date.now = () => startMs + 10_000 * clock.polls;
  let current: ReturnType<Moment> = {};
  const daemonSet = { metadata: { namespace: 'shop', name: 'friend' }, status: { desiredNumberScheduled: 1 } };
  const api = await startApi(ctx, ({ path }) => {
    if (path !== '/api/v1/pods') return { body: { items: path.endsWith('/daemonsets') ? [daemonSet] : [] } };
    current = (moments[clock.polls] ?? moments.at(-1))?.() ?? {};
    clock.polls++;
    return current.pods ? { body: { items: current.pods } } : { status: 403, body: { message: 'forbidden' } };
  });
  onTestFinished(() => api.close());
  vi.mocked(connectKube).mockResolvedValue(api.kube);
  const { fleet } = recordingTools({ ...spec, ...changes }, () => current.output ?? KNOWN).tools;
  const said = () =>
    ctx.events.flatMap(({ code, data }) => {
      if (code === 'warning') return [data.text];
      return code === 'condition.changed' ? [data.detail ?? data.state] : [];
    });
  return { args: [ctx, fleet, observed] as const, said, clock, api };
}

const creating: Moment = () => ({ pods: [friend({ waiting: { reason: 'ContainerCreating' } })] });

it('waits through each stage of a pod on a replaced node', async () => {
  const stale: Moment = () => ({ pods: [friend(3_600)] });
  const { args, said } = await cluster([
    stale,
    stale,
    () => ({ pods: [] }),
    () => ({}),
    creating,
    () => ({ pods: [friend(0)], output: KNOWN.replace('1.5', '1.4') }),
    () => ({ pods: [friend(1)] }),
    () => ({ pods: [friend(10)] }),
  ]);
  expect(await awaitStartup(...args)).toBe(true);
  expect(said()).toEqual([
    'ready in the API, but not running on w1: shop/friend-1',
    'lacking pods: DaemonSet shop/friend',
    expect.stringMatching(/^cannot check pods: .*forbidden/),
    'starting: shop/friend-1',
    'Cilium on cp1 has no identity for shop/friend-1',
    'Services are getting their new endpoints',
    'ok',
  ]);
});

it('names a pod that never starts, and does not fail', async () => {
  const { args, said } = await cluster([creating]);
  expect(await startupNotes(...args)).toMatchObject([{ id: 'pods-starting' }]);
  await awaitStartup(...args);
  expect(said().at(-1)).toMatch(/^stopped waiting for pods \(starting: shop\/friend-1\)/);
  expect(await awaitStartup(...args)).toBe(false);
});

it('sends no request long after the last start', async () => {
  const { args, clock, api } = await cluster([creating]);
  clock.polls = 100;
  expect([await awaitStartup(...args), api.requests]).toEqual([false, []]);
});

/** Its kubelet accepted it an hour ago, and it is not ready since that many seconds. */
function unready(seconds: number): V1Pod {
  const pod = friend({ waiting: { reason: 'ContainerCreating' } });
  const conditions = [{ type: 'Ready', status: 'False', lastTransitionTime: ago(seconds) }];
  return { ...pod, status: { ...pod.status, startTime: ago(3_600), conditions } } as V1Pod;
}

it('waits for a pod that was ready before its node went down', async () => {
  const moments = [() => ({ pods: [unready(1_800)] }), () => ({ pods: [friend(10)] })];
  expect(await awaitStartup(...(await cluster(moments)).args)).toBe(true);
});

it.each<[string, Moment, Partial<ClusterSpec>]>([
  ['a pod that was stuck before its kubelet started', () => ({ pods: [unready(3_600)] }), {}],
  ['a pod that outlived its kubelet', () => ({ pods: [friend(3_600)], output: `${KNOWN}\n${'a'.repeat(64)}` }), {}],
  ['a Job', () => ({ pods: [friend({}, { restartPolicy: 'Never' })] }), {}],
  ['applications, if that is turned off', creating, { rollingUpdate: { waitForApplications: false } }],
])('does not wait for %s', async (_what, moment, changes) => {
  expect(await awaitStartup(...(await cluster([moment], changes)).args)).toBe(false);
});

it.each([
  [3_600, [60, 50], 1],
  [3_600, [600, 50], 0],
  [30, [60, 50], 0],
])('a gateway that is %i s old, with API servers of %j s, has %i pods to wait for', (age, servers, expected) => {
  const containerStatuses = [{ state: { running: { startedAt: ago(age) } } }];
  const pod = { metadata: { namespace: 'traefik' }, status: { ...friend(0).status, containerStatuses } };
  const machines = servers.map((seconds) => ({ facts: { startedMs: { 'kube-apiserver': Date.parse(ago(seconds)) } } }));
  const observed = { takenAtMs: Date.now(), machines: { ...machines } } as unknown as Observation;
  expect(reconnectingGateways(observed, [pod as unknown as V1Pod])).toHaveLength(expected);
});

it('tells a starting container from a broken one', () => {
  const starts = (state: object) => isStarting(friend(state), Date.now());
  const crashed = (pause: string) => ({
    waiting: { reason: 'CrashLoopBackOff', message: `back-off ${pause} restarting` },
  });
  const running = (seconds: number) => ({ running: { startedAt: ago(seconds) } });
  expect([crashed('10s'), running(5), { terminated: { reason: 'Unknown' } }].map(starts)).not.toContain(false);
  expect([crashed('1m20s'), running(3_600), { waiting: { reason: 'ErrImagePull' } }].map(starts)).not.toContain(true);
});

it.skipIf(!['curl', 'jq'].every(hasProgram))("reads the API of Cilium's agent", async () => {
  const socket = `${directory}/agent`;
  const entry = { cidr: '10.42.1.5/32', identity: 4711, metadata: { namespace: 'shop', name: 'friend-1' } };
  const lists: Record<string, readonly object[]> = {
    '/v1/endpoint': ['ready', 'restoring'].map((state) => ({ status: { state } })),
    '/v1/ip': [{ cidr: '0.0.0.0/0', identity: 2 }, entry],
  };
  const server = createServer(({ url = '' }, response) => {
    response.writeHead(url in lists ? 200 : 429).end(JSON.stringify(lists[url]));
  });
  await once(server.listen(socket), 'listening');
  onTestFinished(() => void server.close());
  const exec = (_ctx: unknown, [, , script = '']: string[]) =>
    execa('sh', ['-c', script.replace(AGENT_SOCKET, socket)]);
  const read = () => agentBacklog(silentContext(), { name: 'cp1', exec } as unknown as Machine, [friend(0)]);
  expect(await read()).toEqual(['Cilium on cp1 is building 1 endpoint']);
  entry.identity = 5;
  expect(await read()).toContain('Cilium on cp1 has no identity for shop/friend-1');
  delete lists['/v1/endpoint'];
  await expect(read()).rejects.toThrow(/429/);
});
