// Stops the applications of all nodes while storage and network still run. A kubelet orders only its own node's pods.

import { isOperatorPod } from '../../../cluster/cilium/operator-pods.ts';
import type { V1Pod } from '../../../cluster/kube/api-types.ts';
import type { KubeClient } from '../../../cluster/kube/client.ts';
import { readNodes } from '../../../cluster/observe/read-kube.ts';
import { deletePod, drainActionFor, evictPod, isCritical, livePods, podName } from '../../../cluster/pods/pods.ts';
import { mapLimit } from '../../../core/concurrency.ts';
import type { Context } from '../../../core/context.ts';
import { hasCode } from '../../../core/errors.ts';
import { count } from '../../../core/terminal/format.ts';
import { abbreviateNames } from '../../../core/text.ts';
import { scaled } from '../../../core/time/time-factor.ts';
import { sleep, waitFor } from '../../../core/time/wait.ts';
import type { Fleet } from '../../../machines/fleet.ts';
import { besideDrivers, hasClaim, TIERS, tiersAmong } from '../../applications/stop-order.ts';
import { PARALLEL } from '../../applications/workloads.ts';
import { awaitVolumesReleased } from '../../volumes/await-released.ts';
import { dispensablePods, readWebhookServers } from './admission-order.ts';

const DEFAULT_GRACE_SECONDS = 30;
/** For the kubelet to report the end of a pod. */
const CLEANUP_SECONDS = 60;
/** DaemonSets and StatefulSets create a pod only after the former one has ended. */
const SUCCESSOR_MS = 3_000;

/** Pods that a controller recreates, except critical ones and the servers in the namespace of a CSI driver. */
export function applicationPods(pods: readonly V1Pod[]): readonly V1Pod[] {
  const isBesideDriver = besideDrivers(pods);
  return pods
    .filter((pod) => drainActionFor(pod) === 'evict')
    .filter((pod) => !isCritical(pod))
    .filter((pod) => pod.metadata?.namespace !== 'kube-system' && !isBesideDriver(pod));
}

/** Each pod gets its own grace period. Throws API_UNREACHABLE, KUBE_FAILED, WAIT_TIMED_OUT. */
export async function stopApplications(ctx: Context, kube: KubeClient, fleet: Fleet): Promise<void> {
  const [nodes, items] = await Promise.all([readNodes(kube), livePods(kube)]);
  // No kubelet would report the end of a pod on another node.
  const ready = new Set(nodes.filter((node) => node.ready).map(({ name }) => name));
  const isOnReadyNode = ({ spec }: V1Pod): boolean => ready.has(spec?.nodeName ?? '');
  const pods = applicationPods(items).filter(isOnReadyNode);
  // The kubelet would leave these pods Failed. No agent needs the operator to stop or to start.
  const operators = fleet.spec.networking.cni === 'cilium' ? items.filter(isOperatorPod).filter(isOnReadyNode) : [];
  await mapLimit(operators, PARALLEL, (pod) => terminate(ctx, kube, pod));
  ctx.emit('note', { text: `stopping ${count(pods.length, 'application pod')}` });
  const webhooks = await readWebhookServers(kube, items).catch((error: unknown): readonly V1Pod[] => {
    if (!hasCode(error, 'KUBE_FAILED')) throw error;
    ctx.emit('warning', { text: `webhooks stop together with the applications: ${error.message}` });
    return [];
  });
  // One with a claim has to stop before its storage does.
  const last = pods.filter((pod) => webhooks.includes(pod) && !hasClaim(pod));
  const tierOf = tiersAmong(items);
  for (const tier of TIERS) {
    const due = pods.filter((pod) => tierOf(pod) === tier && !last.includes(pod));
    // An interrupted run may have stopped the applications, whose volumes are still mounted.
    if (due.length === 0 && tier !== 'application') continue;
    await stopPods(ctx, kube, due);
    await awaitVolumesReleased(ctx, { fleet, kube: async () => kube }, [...ready], 'best-effort');
  }
  if (webhooks.length === 0) return;
  const handled = new Set([...pods, ...webhooks]);
  const others = dispensablePods(fleet.spec, items).filter((pod) => isOnReadyNode(pod) && !handled.has(pod));
  await stopPods(ctx, kube, others);
  await sleep(scaled(SUCCESSOR_MS), ctx);
  await stopPods(ctx, kube, last);
}

async function stopPods(ctx: Context, kube: KubeClient, pods: readonly V1Pod[]): Promise<void> {
  const accepted = await mapLimit(pods, PARALLEL, (pod) => terminate(ctx, kube, pod));
  const stopping = pods.filter((_pod, index) => accepted[index]);
  await awaitStopped(ctx, kube, stopping);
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
    const running = (await livePods(kube)).filter((pod) => uids.has(pod.metadata?.uid));
    return running.length === 0 || `still running: ${abbreviateNames(running.map(podName))}`;
  });
}
