// The order of evictions, and what a drain that cannot end leaves behind.
import { describe, expect, it } from 'vitest';
import { reportingCordons } from '../../../../src/change/lifecycle/failed-drain.ts';
import { takeOut } from '../../../../src/change/lifecycle/out-of-service.ts';
import { DeadlineError, QuorateError } from '../../../../src/core/errors.ts';
import { startApi } from '../../../helpers/api/kube-server.ts';
import { mergePatch } from '../../../helpers/api/merge-patch.ts';
import { SimulatedApi } from '../../../helpers/simulated-cluster/api.ts';
import type { App } from '../../../helpers/simulated-cluster/applications.ts';
import { skipPauses } from '../../../helpers/system/pauses.ts';
import { roll, toolsOn, WORKERS } from './scene.ts';

skipPauses();

const DB: App = { name: 'db', kind: 'StatefulSet', nodes: ['w1'], isPinned: true };
const single = (more: Partial<App> = {}): App => ({ name: 'single', nodes: ['w1'], minAvailable: 1, ...more });
const cluster = (...apps: readonly App[]) => new SimulatedApi(WORKERS, apps);
const BRIEFLY = { drain: { deadlineMs: 30_000 } };
const OUTAGE = { machine: { name: 'w1', role: 'worker' }, what: 'reboot', ...BRIEFLY } as const;
const evictions = ({ log }: SimulatedApi) => log.flatMap((line) => /^evict (.*)/.exec(line)?.[1] ?? []);

describe('a drain that cannot end', () => {
  it.each<[string, App]>([
    ['a pod with a local volume', DB],
    ['a pod whose own budget would let it go', { ...DB, minAvailable: 0 }],
    ['two replicas that cannot move', { ...DB, nodes: ['w1', 'w1'] }],
  ])('leaves %s alone, and gives the node back', async (_what, neighbour) => {
    const api = cluster(neighbour, single());
    const { error, order, warnings } = await roll(api, ['w1'], {}, BRIEFLY);
    expect([error?.code, order, evictions(api), warnings, api.maps]).toEqual(['DRAIN_BLOCKED', 'w1- w1+', [], [], {}]);
    expect(error?.message).toMatch(
      /\n {2}shop\/single-0: The disruption budget single allows none\nw1 is schedulable$/,
    );
  });

  it.each([
    ['a budget', 1],
    ['the gate', undefined],
  ])('because %s waits for a replacement stops no neighbour', async (_what, minAvailable) => {
    const api = cluster(DB, { name: 'web', nodes: ['w1', 'w1'], minAvailable, startMs: Infinity });
    const { error } = await roll(api, ['w1'], {}, BRIEFLY);
    expect(evictions(api)).toEqual(['web-0']);
    expect(error?.data.drained).toEqual([{ node: 'w1', cordoned: false, notReady: ['Deployment shop/web'] }]);
    expect(await roll(api, ['w1'], { timeout: '10s' })).toMatchObject({
      error: { code: 'APPLICATIONS_NOT_READY' },
      order: '',
    });
  });

  it.each([
    [new DeadlineError('--timeout has passed'), false],
    [new QuorateError('ABORTED', 'interrupted by SIGINT'), false],
    [new QuorateError('LOCKED', 'another operator has the lock'), true],
  ])('and is stopped (%s) leaves a cordon: %s', async (reason, cordoned) => {
    const api = Object.assign(cluster(DB, single()), { isAbortGraceful: true });
    const { ctx, tools } = toolsOn(api);
    api.onRequest = (line) => line.endsWith('/eviction') && ctx.abort.abort(reason);
    const run = reportingCordons(tools.run, () => takeOut(ctx, tools, OUTAGE));
    await expect(run).rejects.toMatchObject({ code: reason.code, data: { drained: [{ cordoned }] } });
    expect(api.nodes.w1?.spec?.unschedulable ?? false).toBe(cordoned);
  });

  it.each([
    ['the user', {}],
    ['an interrupted run', { 'quorate/cordoned-by': 'change' }],
  ])('keeps the cordon of %s, and says what stays down', async (_who, annotations) => {
    const api = cluster({ ...DB, nodes: ['w1', 'w1'], minAvailable: 1 });
    Object.assign(api.nodes.w1 ?? {}, { metadata: { name: 'w1', annotations }, spec: { unschedulable: true } });
    const { error, order } = await roll(api, ['w1'], {}, BRIEFLY);
    expect(order).toBe('');
    expect(error?.message).toContain('w1 stays cordoned; still short of ready pods: StatefulSet shop/db');
    expect(error?.hint).toContain('quorate node uncordon w1');
  });
});

it('the real client lifts the cordon although --timeout has aborted its signal', async () => {
  const { ctx, tools } = toolsOn(cluster());
  const node = { metadata: { name: 'w1' }, spec: {}, status: { conditions: [{ type: 'Ready', status: 'True' }] } };
  const owner = { kind: 'Job', controller: true };
  const pod = {
    metadata: { namespace: 'shop', name: 'a', ownerReferences: [owner] },
    spec: { restartPolicy: 'Never' },
  };
  let refusals = 0;
  const { kube, close } = await startApi(ctx, ({ method, path, body }) => {
    if (method === 'PATCH') mergePatch(node, body as Record<string, unknown>);
    if (path.includes('/nodes')) return { body: { ...node, items: [node] } };
    if (!path.endsWith('/eviction')) return path.endsWith('/pods') ? { body: { items: [pod] } } : undefined;
    if (++refusals === 2) ctx.abort.abort(new DeadlineError('--timeout has passed'));
    return { status: 429, body: {} };
  });
  const run = reportingCordons(tools.run, () =>
    takeOut(ctx, { ...tools, kube: async () => kube }, { ...OUTAGE, drain: {} }),
  );
  await expect(run.finally(close)).rejects.toMatchObject({
    message: '--timeout has passed\nw1 is schedulable',
    hint: expect.stringContaining('PodDisruptionBudget'),
  });
  expect(node.spec).toEqual({});
});

it('a node returns when the quorum gate refuses after its drain', async () => {
  const api = cluster(DB);
  const { ctx, tools } = toolsOn(api);
  const checkQuorumGate = () => Promise.reject(new QuorateError('ETCD_QUORUM_AT_RISK', 'another member is down'));
  const outage = { ...OUTAGE, disruption: { machine: 'w1', kind: 'restart' } } as const;
  await expect(takeOut(ctx, { ...tools, checkQuorumGate }, outage)).rejects.toThrow('another member');
  expect(api.log).toContain('w1: uncordon');
});

describe('a drain ends', () => {
  it('when an operator lifts its budget on the cordon, and the operator goes after its primary', async () => {
    const primary = single();
    const api = cluster({ name: 'operator', nodes: ['w1'] }, primary);
    let refusals = 0;
    api.onRequest = (line) => {
      const isSeen = api.nodes.w1?.spec?.unschedulable && api.apps.ready('operator') > 0;
      if (line.endsWith('/eviction') && isSeen && ++refusals > 3) primary.minAvailable = 0;
    };
    expect((await roll(api, ['w1'], {}, BRIEFLY)).error).toBeUndefined();
    expect(evictions(api)).toEqual(['single-0', 'operator-0']);
  });

  it.each<[string, App['podMetadata'], boolean]>([
    ['its budget names the node', { labels: { app: 'single', 'longhorn.io/node': 'w1' } }, true],
    ['it is annotated', { annotations: { 'quorate/availability': 'per-node' } }, true],
    ['the gate is off', {}, false],
  ])('when storage can only go last, and %s', async (_what, podMetadata, waitForApplications) => {
    const storage = single({ podMetadata });
    const api = cluster(storage, DB);
    api.onChange = (line) => line === 'evict db-0' && Object.assign(storage, { minAvailable: undefined });
    expect((await roll(api, ['w1'], { waitForApplications }, BRIEFLY)).error).toBeUndefined();
  });

  it('when a replacement needs a neighbour to move too', async () => {
    const term = { topologyKey: 'kubernetes.io/hostname', labelSelector: { matchLabels: { app: 'cache' } } };
    const affinity = { podAffinity: { requiredDuringSchedulingIgnoredDuringExecution: [term] } };
    const web = { name: 'web', nodes: ['w1', 'w1'], minAvailable: 1, podSpec: { affinity } };
    const api = cluster(DB, { name: 'cache', nodes: ['w1'] }, web);
    await roll(api, ['w1'], {}, BRIEFLY);
    expect(evictions(api).slice(0, 2)).toEqual(['web-0', 'cache-0']);
  });
});
