// The pods that are on their way after a node has started, as opposed to those that waiting does not help.

import { scaled } from '../../../core/time/time-factor.ts';
import type { V1ContainerStatus, V1ObjectMeta, V1Pod } from '../../kube/api-types.ts';
import type { KubeClient } from '../../kube/client.ts';
import { collect } from '../../kube/pages.ts';
import { isCritical, isReady } from '../../pods/pods.ts';
import { describeWorkload, type Workload, workloadOf } from '../../pods/stale-pods.ts';

/** How long a pod that is not ready counts as starting, and not as broken. */
export const STARTING_MS = 180_000;
/** For a new endpoint to reach the Service proxies, MetalLB and Traefik, which waits 2 s between two changes. */
const PROPAGATION_MS = 5_000;

/** Epoch milliseconds; 0 for a pod that is not ready. */
export function readySinceMs(pod: V1Pod): number {
  const since = pod.status?.conditions?.find(({ type }) => type === 'Ready')?.lastTransitionTime;
  return isReady(pod) && since !== undefined ? Date.parse(since) : 0;
}

function isBroken({ ready, state }: V1ContainerStatus, nowMs: number): boolean {
  const { reason = '', message = '' } = state?.waiting ?? {};
  // A boot counts as a crash, and many programs exit while their database is still starting.
  if (reason === 'CrashLoopBackOff') return !/back-off \d+s /.test(message);
  if (/BackOff|Err|Invalid/.test(reason)) return true;
  return !ready && nowMs - Date.parse(state?.running?.startedAt ?? '') > scaled(STARTING_MS);
}

export function isStarting(pod: V1Pod, nowMs: number): boolean {
  const { conditions = [], initContainerStatuses = [], containerStatuses = [] } = pod.status ?? {};
  if (isReady(pod) || conditions.some(({ type, status }) => type === 'PodScheduled' && status === 'False'))
    return false;
  return ![...initContainerStatuses, ...containerStatuses].some((container) => isBroken(container, nowMs));
}

/** The kubelet sets a pod's start time and its first conditions together. */
const FIRST_STATUS_MS = 2_000;

/** It was on its node before the kubelet's last start, and has never been ready. So the start has not broken it. */
export function wasStuckBefore(pod: V1Pod, kubeletStartMs: number): boolean {
  const { startTime = '', conditions = [] } = pod.status ?? {};
  const since = conditions.find(({ type }) => type === 'Ready')?.lastTransitionTime ?? '';
  const startMs = Date.parse(startTime);
  return startMs + FIRST_STATUS_MS < kubeletStartMs && Date.parse(since) <= startMs + FIRST_STATUS_MS && !isReady(pod);
}

/** Only applications: health sends requests to the add-ons. */
export function hasJustBecomeReady(pod: V1Pod, nowMs: number): boolean {
  const isApplication = pod.metadata?.namespace !== 'kube-system' && !isCritical(pod);
  return isApplication && Math.abs(nowMs - readySinceMs(pod)) < scaled(PROPAGATION_MS);
}

/** Workloads whose controller has yet to create pods, as after a webhook's outage. Throws the errors of KubeClient. */
export async function workloadsLackingPods(kube: KubeClient, pods: readonly V1Pod[]): Promise<readonly string[]> {
  const byWorkload = Map.groupBy(pods, (pod) => {
    const workload = workloadOf(pod);
    return workload === undefined ? '' : describeWorkload(workload);
  });
  const lacking = (kind: Workload['kind'], metadata: V1ObjectMeta | undefined, wanted = 0): readonly string[] => {
    const name = describeWorkload({ kind, namespace: metadata?.namespace ?? '', name: metadata?.name ?? '' });
    const own = byWorkload.get(name) ?? [];
    // A StatefulSet creates no pod after one that is not ready.
    return own.length < wanted && own.every(isReady) && metadata?.deletionTimestamp === undefined ? [name] : [];
  };
  const lists = await Promise.all([
    collect(kube, 'Deployment', ({ metadata, spec }) => lacking('Deployment', metadata, spec?.replicas)),
    collect(kube, 'StatefulSet', ({ metadata, spec }) => lacking('StatefulSet', metadata, spec?.replicas)),
    collect(kube, 'DaemonSet', ({ metadata, status }) =>
      lacking('DaemonSet', metadata, status?.desiredNumberScheduled),
    ),
  ]);
  return lists.flat();
}
