// The arithmetic of the application gate: how many ready pods a workload must keep, and whether waiting helps. Pure.

import { quorum } from '../../cluster/etcd/quorum.ts';
import { STARTING_MS } from '../../cluster/health/startup/pods.ts';
import type { V1Pod } from '../../cluster/kube/api-types.ts';
import { isReady } from '../../cluster/pods/pods.ts';
import { scaled } from '../../core/time/time-factor.ts';
import type { WorkloadBaseline } from '../plan/workload-record.ts';
import type { Workload, WorkloadState } from './workloads.ts';

/** From here on a container counts as crash-looping. */
const CRASHES = 3;
const FAILING = /BackOff|Err|Invalid/;

export function serves(pod: V1Pod): boolean {
  return isReady(pod) && pod.metadata?.deletionTimestamp === undefined;
}

function conditionOf({ status }: V1Pod, wanted: string) {
  return status?.conditions?.find(({ type }) => type === wanted);
}

/** A nominated pod gets its node once the pods that it preempts have gone. */
function isUnschedulable(pod: V1Pod): boolean {
  return conditionOf(pod, 'PodScheduled')?.status === 'False' && !pod.status?.nominatedNodeName;
}

const isComing = (pod: V1Pod): boolean => !serves(pod) && !isUnschedulable(pod);

function containersOf({ status }: V1Pod) {
  return [...(status?.initContainerStatuses ?? []), ...(status?.containerStatuses ?? [])];
}

function isFailing(pod: V1Pod): boolean {
  return containersOf(pod).some(
    ({ ready, restartCount, state }) =>
      !ready && (restartCount >= CRASHES || FAILING.test(state?.waiting?.reason ?? '')),
  );
}

function unreadySinceMs(pod: V1Pod): number {
  return Date.parse(conditionOf(pod, 'Ready')?.lastTransitionTime ?? pod.metadata?.creationTimestamp ?? '');
}

/** The pods of a workload at the start of a run. One that has failed since then counts as ready. */
export function baselineOf(
  workload: Workload,
  { pods, available }: WorkloadState,
  startedMs: number,
): WorkloadBaseline {
  const hasFailedSince = (pod: V1Pod) =>
    Date.parse(pod.metadata?.creationTimestamp ?? '') < startedMs - scaled(STARTING_MS) &&
    unreadySinceMs(pod) > startedMs &&
    !isFailing(pod);
  const failed = pods.filter(
    (pod) => isComing(pod) && pod.metadata?.deletionTimestamp === undefined && hasFailedSince(pod),
  );
  const ready = workload.kind === 'DaemonSet' ? (available ?? 0) : pods.filter(serves).length + failed.length;
  return { ...workload, ready, unready: pods.filter(isComing).length - failed.length };
}

/** An operator's pods with volumes are members of a database more often than not. */
function hasMembers({ kind, hasClaims }: Workload): boolean {
  return kind === 'StatefulSet' || (hasClaims && !/^(Deployment|ReplicaSet|Rollout|DaemonSet)$/.test(kind));
}

/** The ready pods that a healthy workload keeps: its majority, or one. One pod must always be able to go. */
export function safeCount(before: WorkloadBaseline, { wanted, pods }: WorkloadState): number {
  const size = Number.isFinite(wanted) ? wanted : Math.max(before.ready, pods.length);
  return Math.max(0, Math.min(hasMembers(before) ? quorum(size) : 1, size - 1));
}

/** Like safeCount, without waiting for pods that were broken before the run. */
export function keptCount(before: WorkloadBaseline, state: WorkloadState, nowMs: number): number {
  if (state.isAccepted) return 0;
  const isStarting = (pod: V1Pod) =>
    isComing(pod) && !isFailing(pod) && nowMs - unreadySinceMs(pod) < scaled(STARTING_MS);
  const starting = Math.min(before.unready, state.pods.filter(isStarting).length);
  return Math.max(0, Math.min(safeCount(before, state), before.ready + starting - 1));
}

/** The missing pods find no node, and no other pod is on its way. */
export function isStuck(before: WorkloadBaseline, { pods }: WorkloadState): boolean {
  return pods.some(isUnschedulable) && pods.filter(isComing).length <= before.unready;
}

/** Why a workload has not recovered; undefined when it has. */
export function shortfall(before: WorkloadBaseline, state: WorkloadState): string | undefined {
  const target = Math.min(before.ready, state.wanted);
  const ready = Math.min(state.pods.filter(serves).length, state.available ?? Infinity);
  return state.isAccepted || ready >= target ? undefined : `${ready} of ${target} pods are ready${troubleOf(state)}`;
}

/** ` (db-1: CrashLoopBackOff)`. Never a log line, which may hold a secret. */
export function troubleOf({ pods }: Pick<WorkloadState, 'pods'>): string {
  const [pod] = pods.filter((one) => !serves(one)).sort((a, b) => Number(isFailing(b)) - Number(isFailing(a)));
  if (pod === undefined) return '';
  const waiting = containersOf(pod).find(({ state }) => state?.waiting?.reason)?.state?.waiting?.reason;
  const unscheduled = isUnschedulable(pod)
    ? `Pending: ${conditionOf(pod, 'PodScheduled')?.message ?? 'no node fits'}`
    : undefined;
  const reason =
    pod.metadata?.deletionTimestamp === undefined ? (unscheduled ?? waiting ?? 'not ready') : 'Terminating';
  return ` (${pod.metadata?.name}: ${reason})`;
}
