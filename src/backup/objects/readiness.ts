// Whether restored objects become as ready as they were in the backup.
import { listOf } from '../../assess/report/words.ts';
import { belongsTo } from '../../change/applications/workloads.ts';
import type { KubeClient } from '../../cluster/kube/client.ts';
import { lastWarning, oneLine, podNotReadyReason } from '../../cluster/pods/pod-trouble.ts';
import { isReady } from '../../cluster/pods/pods.ts';
import { mapLimit } from '../../core/concurrency.ts';
import type { Context } from '../../core/context.ts';
import { hasCode } from '../../core/errors.ts';
import type { Timeout } from '../../core/time/time-factor.ts';
import { waitFor } from '../../core/time/wait.ts';
import { addressesOf } from './addresses.ts';
import { conditionsOf, type Served, type StoredObject, titleOf } from './catalogue.ts';
import { isRestored, type PlannedObject, type Restore, readPresent } from './planned.ts';
import { refusalOf } from './requests.ts';
import { hasOlderPods } from './revisions.ts';
import { isTask } from './tasks.ts';

export interface Readiness {
  readonly kind: string;
  readonly namespace?: string;
  readonly name: string;
  /** as-before: not ready, and no more so in the backup. */
  readonly state: 'ready' | 'not-ready' | 'as-before';
  readonly reason?: string;
}

interface Progress {
  readonly ready: number;
  readonly wanted: number;
  readonly text: string;
}

type Counts = Record<string, number | undefined> | undefined;

const WITH_REPLICAS = /^((deployments|statefulsets|daemonsets|replicasets)\.apps|replicationcontrollers)$/;
const single = (is: boolean, text: string): Progress => ({ ready: Number(is), wanted: 1, text });

function replicasOf({ spec, status, metadata }: StoredObject): Progress {
  const counts = (status ?? {}) as NonNullable<Counts>;
  if (counts.observedGeneration !== metadata.generation) return single(false, 'its controller has not seen it');
  const wanted = (spec as { replicas?: number }).replicas ?? counts.desiredNumberScheduled ?? 0;
  const ready = counts.readyReplicas ?? counts.numberReady ?? 0;
  // During a rollout, the ready pods may be the old ones.
  const old = 'strategy' in (spec as object) ? (counts.replicas ?? 0) - (counts.updatedReplicas ?? 0) : 0;
  const current = Math.max(0, ready - old);
  return { ready: current, wanted, text: `${current} of ${wanted} pods are ready` };
}

/** Undefined for an object that does not say. Pure. */
export function progressOf(served: Served, object: StoredObject): Progress | undefined {
  if (WITH_REPLICAS.test(served.id)) return replicasOf(object);
  if (served.id === 'services') {
    const hasBalancer = (object.spec as { type?: string }).type === 'LoadBalancer';
    return hasBalancer ? single(addressesOf(object).length > 0, 'it has no address') : undefined;
  }
  // Without the subresource, the status is the restore's own copy.
  if (!served.hasStatus || isTask(served, object)) return undefined;
  const [condition] = ['Ready', 'Available', 'Programmed'].flatMap((wanted) =>
    conditionsOf(object).filter(({ type }) => type === wanted),
  );
  if (condition !== undefined) {
    const isCurrent = (condition.observedGeneration ?? Infinity) >= (object.metadata.generation ?? 0);
    return single(isCurrent && condition.status === 'True', condition.message || `it is not ${condition.type}`);
  }
  const { phase, state = phase } = (object.status ?? {}) as Record<string, unknown>;
  return served.isCustom && /^(ready|running|healthy)$/i.test(String(state)) ? single(true, '') : undefined;
}

/** Pure. */
export function readinessOf({ served, object }: PlannedObject, present: StoredObject | undefined): Readiness {
  const { namespace, name } = object.metadata;
  const about = { kind: object.kind, namespace, name };
  const unreported = single(false, present ? 'its status does not say so' : 'it was deleted again');
  const { ready, wanted, text } = (present && progressOf(served, present)) ?? unreported;
  if (ready >= wanted) return { ...about, state: 'ready' };
  const before = progressOf(served, object) ?? unreported;
  // Pods of an older revision served as well.
  const allReady = (one?: StoredObject) =>
    WITH_REPLICAS.test(served.id) ? (one?.status as Counts)?.readyReplicas : undefined;
  const wasReady = allReady(object) ?? before.ready;
  const isAsBefore =
    hasOlderPods(object) && 'strategy' in (object.spec as object)
      ? before.ready < before.wanted && (allReady(present) ?? 0) >= wasReady
      : wasReady < before.wanted && ready >= wasReady;
  return { ...about, state: isAsBefore ? 'as-before' : 'not-ready', reason: oneLine(text) };
}

async function causeOf(kube: KubeClient, object: StoredObject): Promise<string | undefined> {
  const { apiVersion, kind, metadata } = object;
  const { namespace, name, uid = '' } = metadata;
  if (namespace === undefined) return undefined;
  const workload = { apiVersion, kind, namespace, name, uid, hasClaims: false };
  const { items } = await kube.list('Pod', { namespace });
  const pod = items.find((one) => !isReady(one) && (one.metadata?.uid === uid || belongsTo(one, workload)));
  if (pod !== undefined) return podNotReadyReason(kube, pod);
  const failure = conditionsOf(object).find(({ type }) => type === 'ReplicaFailure');
  return failure?.message ?? lastWarning(kube, kind, metadata);
}

async function explained(kube: KubeClient, one: PlannedObject): Promise<Readiness> {
  try {
    const present = await readPresent(kube, one);
    const verdict = readinessOf(one, present);
    const cause = present && verdict.state !== 'ready' ? await causeOf(kube, present) : undefined;
    return cause === undefined ? verdict : { ...verdict, reason: `${verdict.reason}: ${oneLine(cause)}` };
  } catch (error) {
    return {
      ...readinessOf(one, undefined),
      state: 'not-ready',
      reason: `it could not be read: ${refusalOf(one, error)}`,
    };
  }
}

/** Throws API_UNREACHABLE, ABORTED. */
export async function awaitReadiness(
  ctx: Context,
  restore: Restore,
  written: readonly PlannedObject[],
  deadlineMs: Timeout,
): Promise<Readiness[]> {
  const { kube } = restore;
  const watched = written.filter(
    (one) => isRestored(one, restore) && !one.revisionOf && progressOf(one.served, one.object),
  );
  if (watched.length === 0) return [];
  await waitFor(ctx, { condition: 'the restored workloads are ready', deadlineMs, intervalMs: 2000 }, async () => {
    const verdicts = await mapLimit(watched, 4, async (one) => readinessOf(one, await readPresent(kube, one)));
    const late = verdicts.filter(({ state }) => state === 'not-ready').map((one) => titleOf({ ...one, metadata: one }));
    return late.length === 0 || `not yet ${listOf(late, 'and', 3)}`;
  }).catch((error: unknown) => {
    if (!hasCode(error, 'WAIT_TIMED_OUT')) throw error;
  });
  return mapLimit(watched, 4, (one) => explained(kube, one));
}
