// rollingUpdate.waitFor, and the storage that is waited for without a setting.
import { mkdtemp, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { explainObjects } from '../../../../src/change/applications/objects.ts';
import { clusterFileText } from '../../../../src/spec/export.ts';
import { loadSpec } from '../../../../src/spec/load.ts';
import { compileExpression } from '../../../../src/spec/settings/cel.ts';
import type { WaitRule } from '../../../../src/spec/settings/rolling-update.ts';
import { SimulatedApi } from '../../../helpers/simulated-cluster/api.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';
import { skipPauses } from '../../../helpers/system/pauses.ts';
import { roll, toolsOn, WORKERS } from './scene.ts';

skipPauses();

const SOON = { timeout: '30s' };
const KINDS = {
  Volume: 'longhorn.io/v1beta2',
  CephCluster: 'ceph.rook.io/v1',
  Cluster: 'postgresql.cnpg.io/v1',
  Kafka: 'kafka.strimzi.io/v1',
} as const;

function clusterWith(kind: keyof typeof KINDS, status: object | undefined, more: object = {}) {
  const api = new SimulatedApi(WORKERS);
  const metadata = { name: 'main', namespace: 'shop' };
  const object = api.objects.add({ apiVersion: KINDS[kind], kind, metadata, spec: { instances: 3 }, status, ...more });
  return { api, object };
}

const attached = (robustness: string) => ({ state: 'attached', robustness });
const FAULTED = { state: 'detached', robustness: 'faulted' };
const UNSCHEDULED = { conditions: [{ type: 'Scheduled', status: 'False' }] };
const ceph = (health: string, ...checks: readonly string[]) => ({
  ceph: { health, ...(checks.length > 0 && { details: Object.fromEntries(checks.map((check) => [check, {}])) }) },
});
const postgres = (readyInstances: number) => ({ phase: 'Cluster in healthy state', readyInstances });

describe('built-in checks', () => {
  it.each([
    ['Volume', attached('healthy'), attached('degraded'), 'it is degraded'],
    ['Volume', attached('healthy'), FAULTED, 'it is faulted'],
    ['Volume', { ...attached('degraded'), ...UNSCHEDULED }, { ...FAULTED, ...UNSCHEDULED }, 'it is faulted'],
    ['CephCluster', ceph('HEALTH_OK'), ceph('HEALTH_WARN', 'PG_DEGRADED'), 'HEALTH_WARN PG_DEGRADED'],
    ['CephCluster', ceph('HEALTH_WARN', 'RECENT_CRASH'), ceph('HEALTH_WARN', 'OSD_HOST_DOWN'), 'OSD_HOST_DOWN'],
    ['Cluster', postgres(3), postgres(2), '2 ready'],
    ['Cluster', postgres(3), { ...postgres(3), phase: 'Switchover in progress' }, 'Switchover'],
  ] as const)('hold the run for a %s that stays degraded', async (kind, healthy, degraded, text) => {
    const { api, object } = clusterWith(kind, healthy);
    api.onChange = (line) => line === 'w1: cordon' && Object.assign(object, { status: degraded });
    const { error, order } = await roll(api, WORKERS, SOON);
    expect([error?.code, order]).toEqual(['APPLICATIONS_NOT_READY', 'w1- w1+']);
    expect(error?.message).toContain(text);
    expect(await roll(api, ['w2'], SOON)).toMatchObject({ error: { code: 'APPLICATIONS_NOT_READY' }, order: '' });
    object.status = healthy;
    expect([(await roll(api, ['w2', 'w3'], SOON)).error, api.maps]).toEqual([undefined, {}]);
  });

  it.each([
    ['a detached volume', 'Volume', { state: 'detached', robustness: 'unknown' }, 0],
    ['a volume without a status', 'Volume', undefined, 0],
    ['a volume with more replicas than nodes', 'Volume', { ...attached('degraded'), ...UNSCHEDULED }, 1],
    ['Ceph with a harmless warning', 'CephCluster', ceph('HEALTH_WARN', 'MON_CLOCK_SKEW', 'OSD_FLAGS'), 0],
    ['a database that was unhealthy before', 'Cluster', postgres(1), 1],
  ] as const)('do not wait for %s', async (_what, kind, status, warned) => {
    const { error, warnings } = await roll(clusterWith(kind, status).api, WORKERS, SOON);
    expect([error, warnings.length]).toEqual([undefined, warned]);
  });

  it('do not begin while a volume is rebuilding, and the plan says so', async () => {
    const { api } = clusterWith('Volume', attached('degraded'));
    const { ctx, tools } = toolsOn(api);
    expect(await explainObjects(await tools.kube(ctx), tools.fleet.spec)).toEqual([
      'waits until each Volume (longhorn.io/v1beta2) is healthy',
      { warning: 'the run first waits for Volume shop/main: it is degraded' },
    ]);
    expect(await roll(api, WORKERS, SOON)).toMatchObject({ error: { code: 'APPLICATIONS_NOT_READY' }, order: '' });
  });

  it('do not begin while a volume is faulted, even if its replicas cannot be scheduled', async () => {
    const { api } = clusterWith('Volume', { ...FAULTED, ...UNSCHEDULED });
    const held = { error: { code: 'APPLICATIONS_NOT_READY' }, order: '', warnings: [] };
    expect(await roll(api, WORKERS, SOON)).toMatchObject(held);
  });

  it('wait for as many replicas as before, where Longhorn wants more than there are nodes', async () => {
    const { api } = clusterWith('Volume', { ...attached('degraded'), ...UNSCHEDULED });
    const replicaModeMap = { a: 'RW', b: 'RW' };
    const engine = { metadata: { namespace: 'shop' }, spec: { volumeName: 'main' }, status: { replicaModeMap } };
    api.objects.add({ apiVersion: KINDS.Volume, kind: 'Engine', ...engine });
    api.onChange = (line) => line === 'w1: cordon' && Object.assign(replicaModeMap, { a: 'ERR' });
    const { error, order } = await roll(api, WORKERS, SOON);
    expect([error?.message, order]).toEqual([expect.stringContaining('with 1 of 2 replicas healthy'), 'w1- w1+']);
    const held = { error: { code: 'APPLICATIONS_NOT_READY' }, order: '' };
    expect(await roll(api, ['w2'], SOON)).toMatchObject(held);
    replicaModeMap.a = 'RW';
    expect([(await roll(api, ['w2'], SOON)).error, api.maps]).toEqual([undefined, {}]);
    replicaModeMap.b = 'WO';
    expect(await roll(api, ['w3'], SOON)).toMatchObject(held);
  });

  it.each([
    ['let a drained node go, whose OSDs are down', 'w1', [], undefined],
    ['hold a cordoned node that still has pods', 'w1', ['w1'], 'APPLICATIONS_NOT_READY'],
    ['hold the neighbour of a drained node', 'w2', [], 'APPLICATIONS_NOT_READY'],
  ])('%s', async (_what, name, nodes, code) => {
    const { api } = clusterWith('CephCluster', ceph('HEALTH_WARN', 'OSD_DOWN'));
    api.apps.add({ name: 'osd', nodes });
    Object.assign(api.nodes.w1 ?? {}, { spec: { unschedulable: true } });
    expect((await roll(api, [name], SOON)).error?.code).toBe(code);
  });

  it('take one worker at a time where replicas of volumes may be', async () => {
    const { order } = await roll(clusterWith('Volume', attached('healthy')).api, WORKERS, { maxUnavailable: 3 });
    expect(order).toBe('w1- w1+ w2- w2+ w3- w3+');
  });

  it("do not believe Rook's status from before the change", async () => {
    const status = { ceph: { health: 'HEALTH_OK', lastChecked: '2026-01-01T00:00:00Z' } };
    const { api } = clusterWith('CephCluster', status);
    expect((await roll(api, ['w1'], SOON)).error?.message).toContain('its status is from before the change');
    api.onRequest = () => Object.assign(status.ceph, { lastChecked: String(api.requests.length) });
    expect((await roll(api, ['w2'], SOON)).error).toBeUndefined();
  });

  it('give way to an annotation, and to a rule for their kind', async () => {
    const metadata = { name: 'main', annotations: { 'quorate/accept-outage': 'scratch' } };
    const waitFor = [{ apiVersion: KINDS.Volume, kind: 'Volume', expr: 'true' }];
    expect(
      (await roll(clusterWith('Volume', attached('degraded'), { metadata }).api, ['w1'], SOON)).error,
    ).toBeUndefined();
    expect(
      (await roll(clusterWith('Volume', attached('degraded')).api, ['w1'], { ...SOON, waitFor })).error,
    ).toBeUndefined();
  });
});

describe('a rule of cluster.yaml', () => {
  const rule: WaitRule = { apiVersion: KINDS.Kafka, kind: 'Kafka', expr: 'status.brokers == 3', timeout: '20s' };

  it('holds also a change that drains nothing, with its own timeout', async () => {
    const { api, object } = clusterWith('Kafka', { brokers: 2 });
    const { error } = await roll(api, ['w1'], { waitFor: [rule] }, { drain: undefined });
    expect(error?.message).toMatch(/^waited 20.* before w1\n {2}Kafka shop\/main: the expression is false$/);
    object.status = { brokers: 3 };
    expect((await roll(api, ['w1'], { waitFor: [rule] }, { drain: undefined })).error).toBeUndefined();
  });

  it.each([
    [{ expr: 'status.borkers != 0' }, 'cannot be evaluated: No such key: borkers'],
    [{ expr: 'status.brokers' }, 'not a bool'],
    [{ kind: 'Kafak' }, 'the API does not serve this kind'],
    [{ name: 'other' }, 'it does not exist'],
  ])('with %j is never true', async (mistake, text) => {
    const { error, order } = await roll(clusterWith('Kafka', { brokers: 3 }).api, ['w1'], {
      waitFor: [{ ...rule, ...mistake }],
    });
    expect([error?.message, order]).toEqual([expect.stringContaining(text), '']);
  });

  it.each([
    "status.conditions.filter(e, e.type == 'Ready').all(e, e.status == 'True')",
    'object.status.ready >= object.spec.replicas - 1',
    'self.metadata.generation == status.observedGeneration && !has(data.x)',
  ])('can be %s', async (expression) => {
    const status = { ready: 2, observedGeneration: 7, conditions: [{ type: 'Ready', status: 'True' }] };
    expect((await compileExpression(expression))({ metadata: { generation: 7 }, spec: { replicas: 3 }, status })).toBe(
      true,
    );
  });

  it.each([
    ["status.phase = 'Ready'", 'Unexpected character'],
    ["stats.phase == 'Ready'", 'Unknown variable: stats'],
    ["'Ready'", 'has the type string'],
  ])('%s is refused when the file is read', async (expr, text) => {
    const path = join(await mkdtemp(join(tmpdir(), 'wait-for-')), 'cluster.yaml');
    await writeFile(path, clusterFileText({ ...makeSpec(), rollingUpdate: { waitFor: [{ ...rule, expr }] } }));
    await expect(loadSpec(path)).rejects.toMatchObject({
      code: 'SPEC_INVALID',
      message: expect.stringContaining(text),
    });
  });
});
