// A controller creates only the newest revision of a workload, so the older ones that had pods are restored before it.

import { mergePatch, objectPath } from '../../cluster/kube/resources.ts';
import { isReady } from '../../cluster/pods/pods.ts';
import type { Context } from '../../core/context.ts';
import { hasCode } from '../../core/errors.ts';
import { sleep, waitFor } from '../../core/time/wait.ts';
import { RESTORE_MANAGER } from '../../node/addons/addon.ts';
import { type StoredObject, titleOf } from './catalogue.ts';
import { isRestored, noted, type PlannedObject, type Restore, readPresent, warned } from './planned.ts';
import { withAnnotations } from './prepare.ts';
import type { Selected } from './select.ts';

const DEADLINE_MS = 120_000;
const NUMBER = 'deployment.kubernetes.io/revision';

interface Rollout {
  readonly spec?: {
    readonly replicas?: number;
    readonly paused?: boolean;
    readonly minReadySeconds?: number;
    readonly podManagementPolicy?: string;
    readonly updateStrategy?: { readonly type?: string };
  };
  readonly status?: {
    readonly replicas?: number;
    readonly updatedReplicas?: number;
    readonly currentReplicas?: number;
    readonly currentRevision?: string;
    readonly currentNumberScheduled?: number;
    readonly updatedNumberScheduled?: number;
  };
}

/** Whether its template alone would not bring its pods back. A paused Deployment creates no ReplicaSet at all. Pure. */
export function hasOlderPods(object: StoredObject): boolean {
  if (object.apiVersion !== 'apps/v1' || object.kind === 'ReplicaSet') return false;
  const { spec, status = {} } = object as Rollout;
  const updated = status.updatedReplicas ?? status.updatedNumberScheduled ?? 0;
  return spec?.paused === true || updated < (status.replicas ?? status.currentNumberScheduled ?? 0);
}

/** `owned` reads the objects of a kind that the workload controls. */
export async function revisionsOf(
  workload: StoredObject,
  owned: (id: string) => Promise<readonly Selected[]>,
): Promise<Selected[]> {
  const marked = (all: readonly Selected[]) => all.map((one) => ({ ...one, revisionOf: titleOf(workload) }));
  if (workload.kind === 'Deployment')
    return marked((await owned('replicasets.apps')).filter(({ object }) => (object as Rollout).spec?.replicas));
  const history = await owned('controllerrevisions.apps');
  const older = [...history].sort((a, b) => Number(a.object.revision) - Number(b.object.revision)).slice(0, -1);
  // A controller can create pods of an older revision only below a partition.
  const runs = (pod: Selected, revision: Selected) =>
    revision.object.metadata.name.endsWith(pod.object.metadata.labels?.['controller-revision-hash'] ?? '/');
  const pods = (await owned('pods')).filter((pod) => older.some((one) => runs(pod, one)));
  return marked([...older.filter((one) => pods.some((pod) => runs(pod, one))), ...pods]);
}

/** Beside a workload that exists, an old revision would only start more pods. Pure. */
export function withRevisions(planned: readonly PlannedObject[]): PlannedObject[] {
  const created = new Set(planned.flatMap(({ action, object }) => (action === 'create' ? titleOf(object) : [])));
  return planned.flatMap((one) => {
    const { object, body, action, revisionOf } = one;
    if (revisionOf === undefined)
      return action === 'overwrite' && hasOlderPods(object) && one.fields?.some((path) => path.startsWith('spec.'))
        ? warned(one, 'its rollout had not ended, and an overwrite does not bring back the pods of older revisions')
        : one;
    if (!created.has(revisionOf)) return [];
    if (one.present !== undefined) return { ...one, action: 'keep', fields: [] };
    const number = object.metadata.annotations?.[NUMBER];
    const numbered = number ? withAnnotations(body, { ...body.metadata.annotations, [NUMBER]: number }) : body;
    const restored = { ...one, body: numbered, action: 'create', note: undefined } as const;
    return noted(restored, `a revision that ${revisionOf} was running`);
  });
}

/** False if the time ran out. */
const within = (ctx: Context, condition: string, probe: () => Promise<true | string>): Promise<boolean> =>
  waitFor(ctx, { condition, deadlineMs: DEADLINE_MS }, probe).then(
    () => true,
    (error: unknown) => (hasCode(error, 'WAIT_TIMED_OUT') ? false : Promise.reject(error)),
  );

/** A DaemonSet and a parallel StatefulSet replace an old pod at once unless it is available. */
export async function awaitOlderPods(
  ctx: Context,
  { kube }: Restore,
  one: PlannedObject,
  revisions: readonly PlannedObject[],
): Promise<PlannedObject> {
  const { podManagementPolicy, updateStrategy, minReadySeconds = 0 } = (one.object as Rollout).spec ?? {};
  const isEager = one.object.kind === 'DaemonSet' || podManagementPolicy === 'Parallel';
  const pods = revisions.filter(({ object }) => object.kind === 'Pod' && isReady(object));
  if (!isEager || updateStrategy?.type === 'OnDelete' || pods.length === 0) return one;
  const areReady = await within(ctx, `the older pods of ${titleOf(one.object)} are ready`, async () => {
    for (const pod of pods) if (!isReady((await readPresent(kube, pod)) ?? {})) return `not yet ${titleOf(pod.object)}`;
    return true;
  });
  if (!areReady) return warned(one, 'it replaces those of its older pods that did not become ready');
  if (minReadySeconds > 0) await sleep((minReadySeconds + 1) * 1000, ctx);
  return one;
}

/** Only a StatefulSet's status says which revision replaces a pod below its partition. Throws WAIT_TIMED_OUT. */
export async function restoreCurrentRevision(ctx: Context, restore: Restore, one: PlannedObject): Promise<void> {
  const { served, object } = one;
  const { currentRevision, currentReplicas } = (object as Rollout).status ?? {};
  if (!currentReplicas || !hasOlderPods(object) || one.action === 'overwrite' || !isRestored(one, restore)) return;
  const { namespace } = object.metadata;
  const { items } = await restore.kube.list('Pod', { namespace });
  // The rollout may have ended since an earlier run.
  if (!items.some(({ metadata }) => metadata?.labels?.['controller-revision-hash'] === currentRevision)) return;
  const condition = `${titleOf(object)} knows its current revision`;
  await waitFor(ctx, { condition, deadlineMs: DEADLINE_MS }, async () => {
    const { status } = ((await readPresent(restore.kube, one)) ?? {}) as Rollout;
    // A sync that began earlier overwrites the patch. The count shows that the controller has read it.
    if (status?.currentRevision === currentRevision)
      return !!status?.currentReplicas || 'its controller has not seen it';
    if (status?.replicas && status.updatedReplicas === (object as Rollout).spec?.replicas) return true;
    await restore.kube.request(`restore ${titleOf(object)}`, `${objectPath(served, object.metadata)}/status`, {
      ...mergePatch({ status: { currentRevision, currentReplicas: 0 } }),
      query: { fieldManager: RESTORE_MANAGER },
    });
    return 'its controller has not seen it';
  });
}
