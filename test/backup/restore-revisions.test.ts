// A restored workload serves the revision that it served. The controllers are real; the test plays the kubelet.
import { afterEach, beforeEach, expect, it } from 'vitest';
import type { StoredObject } from '../../src/backup/objects/catalogue.ts';
import { awaitReadiness } from '../../src/backup/objects/readiness.ts';
import { exported } from '../../src/backup/objects/restore.ts';
import { isReady } from '../../src/cluster/pods/pods.ts';
import { sleep } from '../../src/core/time/wait.ts';
import { until } from '../support/wait.ts';
import {
  apply,
  ctx,
  enterNamespace,
  kube,
  make,
  namespace,
  RESTORE,
  read,
  remove,
  restore,
  save,
  setStatus,
} from './restore-objects/stage.ts';

const pods = async () => (await kube.list('Pod', { namespace })).items;
const images = async () =>
  (await pods()).map((pod) => `${pod.spec?.containers[0]?.image}${isReady(pod) ? '' : '!'}`).sort();
/** An exclamation mark stands for a pod that is not ready. */
const untilPods = (wanted: string) =>
  until(`the pods are: ${wanted}`, async () => {
    expect((await images()).join(' ')).toBe(wanted);
    return true;
  });

const deletePod = (name: string) =>
  kube.request('delete', `/api/v1/namespaces/${namespace}/pods/${name}`, { method: 'DELETE' });

let kubelet: Promise<void> | undefined;
let isRunning = false;

async function startPods(): Promise<void> {
  const conditions = [{ type: 'Ready', status: 'True', lastTransitionTime: '2020-01-01T00:00:00Z' }];
  for (; isRunning; await sleep(300, ctx))
    for (const pod of await pods())
      if (!isReady(pod) && pod.spec?.containers[0]?.image !== 'broken')
        // Its controller may have deleted it meanwhile.
        await setStatus(make(`v1 Pod ${pod.metadata?.name}`), { phase: 'Running', conditions }).catch(() => {});
}

beforeEach(async () => {
  await enterNamespace();
  for (const name of ['w1', 'w2', 'w3']) await apply(make(`v1 Node ${name}`, {}, { namespace: undefined }));
  isRunning = true;
  kubelet = startPods();
});

afterEach(async () => {
  isRunning = false;
  await kubelet;
});

const labels = { app: 'web' };
const workload = (kind: string, image: string, more: object = {}) =>
  make(`apps/v1 ${kind} web`, {
    spec: {
      ...(kind !== 'DaemonSet' && { replicas: 3 }),
      selector: { matchLabels: labels },
      template: { metadata: { labels }, spec: { containers: [{ name: 'main', image }] } },
      ...more,
    },
  });

/** Until its controller reports the pods that exist. */
const settled = (object: StoredObject) =>
  until('its status is current', async () => {
    const [{ metadata, status }, all] = [await read(object), await pods()];
    const counts = status as Record<string, number>;
    expect([counts.observedGeneration, counts.readyReplicas ?? counts.numberReady]).toEqual([
      metadata.generation,
      all.filter(isReady).length,
    ]);
    return true;
  });

/** Rolls out v1, then as much of the change as its controller does. */
async function changed(kind: string, image: string, more: object, wanted: string): Promise<StoredObject> {
  await apply(workload(kind, 'v1', { ...more, paused: undefined }));
  await untilPods('v1 v1 v1');
  await settled(workload(kind, 'v1'));
  const object = await apply(workload(kind, image, more));
  await untilPods(wanted);
  await settled(object);
  return object;
}

async function lose(object: StoredObject, ...names: readonly string[]) {
  const saved = await save(...names);
  await remove(object);
  await untilPods('');
  return saved;
}

const PARTITIONED = { updateStrategy: { rollingUpdate: { partition: 2 } } };
const PARALLEL = { podManagementPolicy: 'Parallel' };
const ON_DELETE = { updateStrategy: { type: 'OnDelete' } };

it.each([
  ['paused Deployment', 'v1', { paused: true }, 'v1 v1 v1'],
  ['paused and changed Deployment', 'v2', { paused: true }, 'v1 v1 v1'],
  ['stuck Deployment', 'broken', {}, 'broken! v1 v1 v1'],
  ['partitioned StatefulSet', 'v2', PARTITIONED, 'v1 v1 v2'],
  ['partitioned parallel StatefulSet', 'v2', { ...PARTITIONED, ...PARALLEL }, 'v1 v1 v2'],
  ['stuck StatefulSet', 'broken', {}, 'broken! v1 v1'],
  ['stuck parallel StatefulSet', 'broken', PARALLEL, 'broken! v1 v1'],
  ['OnDelete StatefulSet', 'v2', ON_DELETE, 'v1 v1 v1'],
  ['stuck DaemonSet', 'broken', {}, 'broken! v1 v1'],
  ['OnDelete DaemonSet', 'v2', ON_DELETE, 'v1 v1 v1'],
])('%s: it serves what it served, and can go on', async (title, image, more, wanted) => {
  const kind = title.replace(/.* /, '');
  const object = await changed(kind, image, more, wanted);
  const saved = await lose(object, `${kind}/web`);
  const { result, written } = await restore(saved);
  expect(Object.values(result).flatMap((one) => one.error ?? (one.isWarning && one.note) ?? one.differs ?? [])).toEqual(
    [],
  );
  await untilPods(wanted);
  await settled(object);
  expect((await images()).join(' ')).toBe(wanted);
  const states = (await awaitReadiness(ctx, RESTORE, written, 60_000)).map(({ state }) => state);
  expect(states).toEqual([expect.stringMatching(/^(ready|as-before)$/)]);
  expect((await restore(saved)).written.filter(({ action }) => action !== 'keep')).toEqual([]);

  // The controller owns the older pods: it replaces them in the next rollout.
  await apply(workload(kind, 'v3', { podManagementPolicy: 'podManagementPolicy' in more ? 'Parallel' : undefined }));
  // An ordered StatefulSet waits for its broken pod for ever.
  if (title === 'stuck StatefulSet') await settled(object).then(() => deletePod('web-2'));
  await untilPods('v3 v3 v3');
});

it('a pod below the partition is replaced by one of its own revision', async () => {
  const object = await changed('StatefulSet', 'v2', PARTITIONED, 'v1 v1 v2');
  await restore(await lose(object));
  await untilPods('v1 v1 v2');
  const { uid } = (await read(make('v1 Pod web-0'))).metadata;
  await deletePod('web-0');
  const next = await until('it is replaced', async () => {
    const pod = await read(make('v1 Pod web-0'));
    return pod && pod.metadata.uid !== uid ? pod : undefined;
  });
  expect(next.spec).toMatchObject({ containers: [{ image: 'v1' }] });
});

it('a stuck Deployment keeps the numbers that rollout undo needs, also in an export', async () => {
  const saved = await lose(await changed('Deployment', 'broken', {}, 'broken! v1 v1 v1'), 'deployment/web');
  const numbered = (all: readonly StoredObject[]) =>
    all.flatMap(({ kind, metadata, spec }) => {
      const number = metadata.annotations?.['deployment.kubernetes.io/revision'];
      return kind === 'ReplicaSet' ? `${number} ${/"image":"(\w+)"/.exec(JSON.stringify(spec))?.[1]}` : [];
    });
  expect(numbered(exported(ctx, saved)).sort()).toEqual(['1 v1', '2 broken']);
  await restore(saved);
  await untilPods('broken! v1 v1 v1');
  expect(numbered((await save('deployment/web')).map(({ object }) => object)).sort()).toEqual(['1 v1', '2 broken']);
});

it('a run that was killed before the workload is finished by the next', async () => {
  const saved = await lose(await changed('StatefulSet', 'v2', PARTITIONED, 'v1 v1 v2'), 'statefulset/web');
  await restore(saved.flatMap((one) => (one.revisionOf ? { ...one, revisionOf: undefined } : [])));
  await untilPods('v1 v1');
  expect((await restore(saved)).result).toMatchObject({ web: { action: 'create' }, 'web-0': { action: 'keep' } });
  await untilPods('v1 v1 v2');
});

it('a workload that exists gets no old revision, and an overwrite says so', async () => {
  const object = await changed('Deployment', 'broken', {}, 'broken! v1 v1 v1');
  const saved = await lose(object, 'deployment/web');
  await apply(workload('Deployment', 'v3'));
  await untilPods('v3 v3 v3');
  for (const overwrite of [false, true]) {
    const { written, result } = await restore(saved, { overwrite });
    expect(written.filter(({ object: { kind } }) => kind === 'ReplicaSet')).toEqual([]);
    expect(result.web?.note).toEqual(overwrite ? expect.stringContaining('older revisions') : undefined);
  }
});

it('a workload is not created without the revision that served', async () => {
  const object = await changed('Deployment', 'broken', {}, 'broken! v1 v1 v1');
  const saved = await lose(object, 'deployment/web');
  const quota = await apply(make('v1 ResourceQuota none', { spec: { hard: { 'count/replicasets.apps': '0' } } }));
  await until('it is counted', async () => ((await read(quota)).status as { used?: object }).used);
  expect((await restore(saved)).result.web?.error).toMatch(/^not tried without ReplicaSet/);
  expect(await read(object)).toBeUndefined();
});

it('a finished rollout needs only its template', async () => {
  await changed('Deployment', 'v2', {}, 'v2 v2 v2');
  await until('the old pods are not counted', async () => {
    expect((await save('deployment/web')).map(({ object }) => object.kind)).toEqual(['Deployment', 'Namespace']);
    return true;
  });
});
