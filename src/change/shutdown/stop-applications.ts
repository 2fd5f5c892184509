// Stops the applications of all nodes while storage and network still run. A kubelet orders only its own node's pods.
import { abbreviateNames } from '../../cluster/health/condition.ts';
import type { V1Pod } from '../../cluster/kube/api-types.ts';
import type { KubeClient } from '../../cluster/kube/client.ts';
import { deletePod, drainActionFor, evictPod, hasEnded, podName } from '../../cluster/kube/pods.ts';
import { readNodes } from '../../cluster/kube/read.ts';
import { mapLimit } from '../../core/concurrency.ts';
import type { Context } from '../../core/context.ts';
import { hasCode } from '../../core/errors.ts';
import { count } from '../../core/terminal/format.ts';
import { waitFor } from '../../core/wait.ts';
import type { Fleet } from '../../machines/fleet.ts';
import { besideDrivers, TIERS, tiersAmong } from '../applications/stop-order.ts';
import { PARALLEL } from '../applications/workloads.ts';
import { awaitVolumesReleased } from '../volumes/await-released.ts';

/** The value of system-cluster-critical. */
const CRITICAL_PRIORITY = 2_000_000_000;
const DEFAULT_GRACE_SECONDS = 30;
/** For the kubelet to report the end of a pod. */
const CLEANUP_SECONDS = 60;

/** Pods that a controller recreates, except critical ones and the servers in the namespace of a CSI driver. */
export function applicationPods(pods: readonly V1Pod[]): readonly V1Pod[] {
  const isBesideDriver = besideDrivers(pods);
  return pods
    .filter((pod) => drainActionFor(pod) === 'evict')
    .filter(({ spec }) => (spec?.priority ?? 0) < CRITICAL_PRIORITY)
    .filter((pod) => pod.metadata?.namespace !== 'kube-system' && !isBesideDriver(pod));
}

/** Each pod gets its own grace period. Throws API_UNREACHABLE, KUBE_FAILED, WAIT_TIMED_OUT. */
export async function stopApplications(ctx: Context, kube: KubeClient, fleet: Fleet): Promise<void> {
  const [nodes, { items }] = await Promise.all([readNodes(kube), kube.list('Pod')]);
  // No kubelet would report the end of a pod on another node.
  const ready = new Set(nodes.filter((node) => node.ready).map(({ name }) => name));
  const pods = applicationPods(items).filter(({ spec }) => ready.has(spec?.nodeName ?? ''));
  ctx.emit('note', { text: `stopping ${count(pods.length, 'application pod')}` });
  const tierOf = tiersAmong(items);
  for (const tier of TIERS) {
    const due = pods.filter((pod) => tierOf(pod) === tier);
    // An interrupted run may have stopped the applications, whose volumes are still mounted.
    if (due.length === 0 && tier !== 'application') continue;
    const accepted = await mapLimit(due, PARALLEL, (pod) => terminate(ctx, kube, pod));
    const stopping = due.filter((_pod, index) => accepted[index]);
    await awaitStopped(ctx, kube, stopping);
    await awaitVolumesReleased(ctx, { fleet, kube: async () => kube }, [...ready], 'best-effort');
  }
}

/** Tries an eviction first, which tells a Job's failure policy that the pod was disrupted. */
async function terminate(ctx: Context, kube: KubeClient, pod: V1Pod): Promise<boolean> {
  try {
    const refusal = await evictPod(kube, pod);
    if (refusal !== undefined) await deletePod(kube, pod);
    return true;
  } catch (error) {
    if (!hasCode(error, 'KUBE_FAILED')) throw error;
    ctx.emit('warning', { text: `pod ${podName(pod)} stops only with its machine: ${error.message}` });
    return false;
  }
}

async function awaitStopped(ctx: Context, kube: KubeClient, pods: readonly V1Pod[]): Promise<void> {
  const uids = new Set(pods.map(({ metadata }) => metadata?.uid));
  const periods = new Set(pods.map(({ spec }) => spec?.terminationGracePeriodSeconds ?? DEFAULT_GRACE_SECONDS));
  const deadlineMs = (Math.max(0, ...periods) + CLEANUP_SECONDS) * 1000;
  await waitFor(ctx, { condition: 'the applications have stopped', deadlineMs, intervalMs: 2_000 }, async () => {
    const { items } = await kube.list('Pod');
    const running = items.filter((pod) => uids.has(pod.metadata?.uid) && !hasEnded(pod));
    return running.length === 0 || `still running: ${abbreviateNames(running.map(podName))}`;
  });
}
