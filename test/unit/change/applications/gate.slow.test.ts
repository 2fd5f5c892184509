// What a rolling change does to workloads that have no PodDisruptionBudget.
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { awaitApplications } from '../../../../src/change/applications/recovery.ts';
import { takeOut } from '../../../../src/change/lifecycle/out-of-service.ts';
import { SimulatedApi } from '../../../helpers/simulated-cluster/api.ts';
import type { App } from '../../../helpers/simulated-cluster/applications.ts';
import { skipPauses } from '../../../helpers/system/pauses.ts';
import { roll, toolsOn, WORKERS } from './scene.ts';

skipPauses();

const database = (more: Partial<App> = {}): App => ({
  ...{ name: 'db', kind: 'StatefulSet', nodes: WORKERS, isPinned: true, startMs: 40_000 },
  ...more,
});
const cluster = (...apps: readonly App[]) => new SimulatedApi(WORKERS, apps);
const ONE_BY_ONE = 'w1- w1+ w2- w2+ w3- w3+';
const SOON = { timeout: '1m' };

describe('a database with three members', () => {
  it.each([
    ['a StatefulSet', 'StatefulSet', 1],
    ['a StatefulSet, when all workers may change together', 'StatefulSet', 3],
    ["an operator's pods", 'Database', 3],
  ])('keeps two, and has three at the end: %s', async (_what, kind, maxUnavailable) => {
    const api = cluster(database({ kind }));
    const { error, order, waits, warnings } = await roll(api, WORKERS, { maxUnavailable });
    expect({ error, order, warnings }).toEqual({ error: undefined, order: ONE_BY_ONE, warnings: [] });
    expect([api.apps.fewest.db, api.apps.ready('db'), api.maps]).toEqual([2, 3, {}]);
    expect(waits).toContain(`${kind} shop/db: 2 of 3 pods are ready (db-0: not ready)`);
  });

  it('that does not recover stops the run, and the next run waits first', async () => {
    const db = database({ startMs: 100_000 });
    const api = cluster(db);
    const first = await roll(api, WORKERS, SOON);
    expect([first.error?.code, first.order]).toEqual(['APPLICATIONS_NOT_READY', 'w1- w1+']);
    expect(first.error?.message).toContain('StatefulSet shop/db: 2 of 3 pods are ready');
    expect(first.error?.hint).toContain('annotate --overwrite -n shop statefulset.apps db quorate/accept-outage=true');
    db.broken = [0];
    expect(await roll(api, ['w2', 'w3'], SOON)).toMatchObject({ error: { code: 'APPLICATIONS_NOT_READY' }, order: '' });
    Object.assign(db, { broken: [], startMs: 5_000 });
    expect((await roll(api, ['w2', 'w3'], SOON)).error).toBeUndefined();
    expect([api.apps.fewest.db, api.maps]).toEqual([2, {}]);
  });

  it('holds the run when a member fails between two machines', async () => {
    const db = database({ nodes: ['w2', 'w3', 'w4'] });
    const api = new SimulatedApi([...WORKERS, 'w4'], [db]);
    api.onChange = (line) => line === 'w1: uncordon' && api.apps.restart('db', 2, 400_000);
    expect((await roll(api, ['w1', 'w2'])).error).toBeUndefined();
    expect(api.apps.fewest.db).toBe(2);
  });

  it('gives a member time that is starting when the run begins', async () => {
    const api = cluster(database());
    api.apps.restart('db', 2, 60_000);
    await new Promise((resolve) => setTimeout(resolve, 5));
    expect((await roll(api, ['w1'])).error).toBeUndefined();
    expect(api.apps.fewest.db).toBe(2);
  });

  it('is not disturbed further while an interrupted run has left a machine out', async () => {
    const api = cluster(database());
    const { ctx, tools } = toolsOn(api);
    await takeOut(ctx, tools, { machine: { name: 'w1', role: 'worker' }, what: 'change', drain: {} });
    expect((await roll(api, ['w2'], SOON)).error?.code).toBe('APPLICATIONS_NOT_READY');
    expect((await roll(api, WORKERS)).error?.code).toBe(undefined);
    expect([api.apps.fewest.db, api.apps.ready('db')]).toEqual([2, 3]);
  });

  it('loses its majority with a warning if two members cannot leave one node', async () => {
    const api = cluster(database({ nodes: ['w1', 'w1', 'w2'] }));
    const { error, warnings } = await roll(api, ['w1']);
    expect([error, api.apps.ready('db')]).toEqual([undefined, 3]);
    expect(warnings).toEqual([
      expect.stringMatching(/^w1: evicting a pod although StatefulSet shop\/db has only 2 ready/),
    ]);
  });
});

describe('a web server with two replicas', () => {
  it.each([
    [['w1', 'w1'], 1],
    [['w1', 'w2'], 1],
    [['w1', 'w1'], 3],
    [['w1', 'w2'], 3],
  ])('on %j keeps one, with %i workers at a time', async (nodes, maxUnavailable) => {
    const api = cluster({ name: 'web', nodes, startMs: 90_000 });
    expect((await roll(api, WORKERS, { maxUnavailable })).error).toBeUndefined();
    expect([api.apps.fewest.web, api.apps.ready('web')]).toEqual([1, 2]);
  });

  it('keeps its last pod, and stops the run, if its replacement never starts', async () => {
    const web: App = { name: 'web', nodes: ['w1', 'w1'], startMs: Infinity };
    const api = cluster(web);
    const { error, order } = await roll(api, WORKERS, SOON);
    expect([error?.code, order, api.apps.ready('web')]).toEqual(['APPLICATIONS_NOT_READY', 'w1- w1+', 1]);
    web.annotations = { 'quorate/accept-outage': 'true' };
    expect(await roll(api, WORKERS, SOON)).toMatchObject({ error: undefined, warnings: [] });
  });

  it('does not hold the only worker', async () => {
    const api = new SimulatedApi(['w1'], [{ name: 'web', nodes: ['w1', 'w1'] }]);
    expect(await roll(api, ['w1'], SOON)).toMatchObject({ error: undefined, warnings: [expect.any(String)] });
    expect(api.apps.ready('web')).toBe(2);
  });
});

it('workers without a common small workload change together', async () => {
  const api = new SimulatedApi([...WORKERS, 'w4'], [{ name: 'web', nodes: [...WORKERS, 'w4'] }]);
  expect((await roll(api, WORKERS, { maxUnavailable: 3 })).order).toMatch(/^w1- w2- w3- /);
});

it('no worker goes after another has failed', async () => {
  const api = cluster(database({ startMs: Infinity }));
  const { error, order } = await roll(api, WORKERS, { ...SOON, maxUnavailable: 3 });
  expect([error?.code, order]).toEqual(['APPLICATIONS_NOT_READY', 'w1- w1+']);
});

describe('nothing is blocked by', () => {
  const never = { startMs: Infinity };
  it.each<[string, App]>([
    ['a single pod', { name: 'one', nodes: ['w1'], isPinned: true }],
    ['a workload that was down', { name: 'web', nodes: ['w1', 'w2'], broken: [0, 1] }],
    ['a member that was down', database({ broken: [1] })],
    ['a replica that was down', { name: 'web', nodes: ['w1', 'w1'], broken: [1] }],
    ['a Job', { name: 'report', kind: 'Job', nodes: ['w1', 'w1'], ...never }],
    ['an accepted outage', database({ ...never, annotations: { 'quorate/accept-outage': 'test data' } })],
    [
      'a pod that tolerates the cordon',
      { name: 'operator', nodes: ['w1'], podSpec: { tolerations: [{ operator: 'Exists' }] } },
    ],
  ])('%s', async (_what, app) => {
    const api = cluster(app);
    expect(await roll(api, WORKERS, SOON)).toMatchObject({ error: undefined, order: ONE_BY_ONE });
    expect(api.maps).toEqual({});
  });

  it.each<[string, (api: SimulatedApi, db: App) => unknown]>([
    ['scaled down', (_api, db) => Object.assign(db, { replicas: 0 })],
    ['deleted', (api) => Object.assign(api.apps, { all: [] })],
    [
      'accepted in its namespace',
      (api) =>
        api.objects.set('Namespace', [{ metadata: { name: 'shop', annotations: { 'quorate/accept-outage': '' } } }]),
    ],
  ])('a workload that is %s meanwhile', async (_what, change) => {
    const db = database(never);
    const api = cluster(db);
    api.onChange = (line) => line === 'w1: uncordon' && change(api, db);
    expect((await roll(api, WORKERS, SOON)).error).toBeUndefined();
  });

  it('a pod that cannot return to a node that the user has cordoned', async () => {
    const api = cluster(database());
    Object.assign(api.nodes.w1 ?? {}, { spec: { unschedulable: true } });
    const { error, warnings } = await roll(api, ['w1'], SOON);
    expect([error, warnings]).toEqual([undefined, [expect.stringMatching(/^not waiting for StatefulSet shop\/db/)]]);
  });

  it.each([
    ['in a repair', {}, { mode: 'repair' as const }],
    ['with waitForApplications: false', { waitForApplications: false }, {}],
  ])('any workload %s', async (_what, settings, outage) => {
    const api = cluster(database(never));
    expect(await roll(api, WORKERS, { ...SOON, ...settings }, outage)).toMatchObject({
      error: undefined,
      waits: expect.not.stringContaining('ready'),
    });
  });
});

it('a node that leaves for good waits for the pods that can move, and only for those', async () => {
  const api = cluster(database(), { name: 'web', nodes: ['w1', 'w2'], startMs: 30_000 });
  const { ctx, tools } = toolsOn(api, SOON);
  await takeOut(ctx, tools, { machine: { name: 'w1', role: 'worker' }, what: 'drain', drain: { isUsers: true } });
  await awaitApplications(ctx, tools, 'w1');
  expect([api.apps.ready('web'), api.apps.ready('db'), api.maps['quorate-awaited']]).toEqual([2, 2, undefined]);
});

it('the requests for a machine do not grow with the cluster', async () => {
  const requests = async (others: number) => {
    const nodes = Array.from({ length: others }, (_, index) => `n${index}`);
    const apps = nodes.map((node): App => ({ name: node, nodes: [node, node] }));
    const api = new SimulatedApi([...WORKERS, ...nodes], [{ name: 'web', nodes: ['w1', 'w2'], startMs: 0 }, ...apps]);
    await roll(api, ['w1']);
    return api.requests.filter((line) => !/\/v1\/(pods|nodes\/w1)$/.test(line));
  };
  expect(await requests(40)).toEqual(await requests(0));
});

it('any placement and batch size keeps majorities and last replicas', async () => {
  const node = fc.constantFrom(...WORKERS);
  const startMs = fc.integer({ min: 1, max: 20 }).map((seconds) => seconds * 1000);
  const app = fc.record({ nodes: fc.array(node, { minLength: 2, maxLength: 4 }), isStateful: fc.boolean(), startMs });
  const property = fc.property(
    fc.array(app, { maxLength: 3 }),
    fc.integer({ min: 1, max: 3 }),
    async (shapes, maxUnavailable) => {
      const apps = shapes.map(
        ({ isStateful, ...rest }, at): App => ({
          ...rest,
          name: `a${at}`,
          kind: isStateful ? 'StatefulSet' : undefined,
        }),
      );
      const api = cluster(...apps, database({ startMs: 8_000 }));
      expect(await roll(api, WORKERS, { maxUnavailable, timeout: '1h' })).toMatchObject({
        error: undefined,
        warnings: [],
      });
      for (const { name, kind, nodes } of api.apps.all) {
        const majority = Math.min(Math.floor(nodes.length / 2) + 1, nodes.length - 1);
        expect(api.apps.fewest[name]).toBeGreaterThanOrEqual(kind === undefined ? 1 : majority);
        expect(api.apps.ready(name)).toBe(nodes.length);
      }
    },
  );
  await fc.assert(property, { seed: 23, numRuns: 25 });
}, 120_000);
