// Keeps replicated workloads up during a drain, even without a PodDisruptionBudget: after one node's drain, all
// replicas are often on the next.
import type { V1Pod } from '../../cluster/kube/api-types.ts';
import type { KubeClient } from '../../cluster/kube/client.ts';
import { DRAIN_DEADLINE_MS, drainNode } from '../../cluster/kube/drain.ts';
import { drainActionFor, isReady, podName, podsOnNode } from '../../cluster/kube/pods.ts';
import type { Context } from '../../core/context.ts';
import { hasCode } from '../../core/errors.ts';
import { throwIfAborted, waitFor } from '../../core/wait.ts';

/** A replica may have nowhere else to run. */
const REPLICA_DEADLINE_MS = 60_000;

/** Evicts all pods of a cordoned node except last ready replicas, and waits a while for replicas on other nodes. */
export async function evictAllButLastReplicas(ctx: Context, kube: KubeClient, node: string): Promise<void> {
  const here = (await podsOnNode(kube, node)).filter((pod) => ownerOf(pod) !== undefined && serves(pod));
  const onePerOwner = [...new Map(here.map((pod) => [ownerOf(pod), pod])).values()];
  const last = (await withoutReplicaElsewhere(kube, node, onePerOwner)).filter(({ replicas }) => replicas > 1);
  if (last.length === 0) return;
  const kept = last.map(({ pod }) => pod);
  const only = (pod: V1Pod) => !kept.some(({ metadata }) => metadata?.uid === pod.metadata?.uid);
  await drainNode(ctx, kube, node, { deadlineMs: DRAIN_DEADLINE_MS, only });
  const condition = `the workloads of ${node} have a ready replica on another node`;
  let alone = kept;
  try {
    await waitFor(ctx, { condition, deadlineMs: REPLICA_DEADLINE_MS, intervalMs: 1_000 }, async () => {
      alone = (await withoutReplicaElsewhere(kube, node, kept)).map(({ pod }) => pod);
      return alone.length === 0 || `the last ready replica is ${alone.map(podName).join(', ')}`;
    });
  } catch (error) {
    throwIfAborted(ctx);
    if (!hasCode(error, 'WAIT_TIMED_OUT')) throw error;
    ctx.emit('warning', { text: `${node}: evicting the last ready replica: ${alone.map(podName).join(', ')}` });
  }
}

async function withoutReplicaElsewhere(
  kube: KubeClient,
  node: string,
  pods: readonly V1Pod[],
): Promise<readonly { readonly pod: V1Pod; readonly replicas: number }[]> {
  const all: V1Pod[] = [];
  for (const namespace of new Set(pods.map(({ metadata }) => metadata?.namespace ?? '')))
    all.push(...(await kube.list('Pod', { namespace })).items);
  return pods.flatMap((pod) => {
    const replicas = all.filter((other) => ownerOf(other) === ownerOf(pod) && drainActionFor(other) === 'evict');
    const isSafe = replicas.some((other) => other.spec?.nodeName !== node && serves(other));
    return isSafe ? [] : [{ pod, replicas: replicas.length }];
  });
}

function ownerOf({ metadata }: V1Pod): string | undefined {
  return metadata?.ownerReferences?.find(({ controller, kind }) => controller && /^(Replica|Stateful)Set$/.test(kind))
    ?.uid;
}

function serves(pod: V1Pod): boolean {
  return isReady(pod) && pod.metadata?.deletionTimestamp === undefined;
}
