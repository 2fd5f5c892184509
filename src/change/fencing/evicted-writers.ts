// An eviction starts the replacement at once. If the kubelet cannot stop the first copy, a volume gets two writers.
import { isUnreachable } from '../../cluster/fencing/fence.ts';
import type { V1Pod } from '../../cluster/kube/api-types.ts';
import type { KubeClient } from '../../cluster/kube/client.ts';
import { named, readNodes } from '../../cluster/observe/read-kube.ts';
import type { ObservedNode } from '../../cluster/observed-kube.ts';
import { drainActionFor, podsOnNode } from '../../cluster/pods/pods.ts';
import { isSoleWriter, soleWritersAmong } from '../../cluster/volumes/sole-writers.ts';
import type { Context } from '../../core/context.ts';
import { scaled } from '../../core/time/time-factor.ts';
import type { Declared } from '../plan/irreversible.ts';
import type { Toolbox } from '../plan/toolbox.ts';
import { isStoppedByDriver } from './power.ts';
import { freesPods, isKnownOff, renewsLease, withFenceDevice, withoutLocalVolumes } from './second-writer.ts';
import { readHeartbeat } from './signs-of-life.ts';

type Tools = Pick<Toolbox, 'fleet' | 'kube'>;

/** Pods that would run twice if they were evicted now. */
export interface EndangeredWriters {
  readonly node: ObservedNode;
  readonly pods: readonly V1Pod[];
}

/** The sole writers whose replacement could start on another node. Throws API_UNREACHABLE, KUBE_FAILED. */
export async function movableWriters(
  kube: KubeClient,
  node: ObservedNode,
  pods: readonly V1Pod[],
): Promise<readonly V1Pod[]> {
  const running = pods.filter((pod) => drainActionFor(pod) !== 'skip' && !pod.metadata?.deletionTimestamp);
  return withoutLocalVolumes(kube, node, await soleWritersAmong(kube, running));
}

/** Undefined if the kubelet can stop them, or the machine is off. Throws API_UNREACHABLE, KUBE_FAILED. */
export async function endangeredWriters(
  ctx: Context,
  tools: Tools,
  name: string,
  candidates: readonly V1Pod[],
): Promise<EndangeredWriters | undefined> {
  if (!candidates.some((pod) => isSoleWriter(pod, new Set()))) return undefined;
  const kube = await tools.kube(ctx);
  const [node] = await readNodes(kube, named(name));
  const pods = node === undefined || isKnownOff(node) ? [] : await movableWriters(kube, node, candidates);
  if (node === undefined || pods.length === 0 || (await canStopPods(ctx, kube, node))) return undefined;
  return (await isStoppedByDriver(ctx, tools.fleet, name)) ? undefined : { node, pods };
}

/** A lost node stays Ready for the grace period, so its Lease has to show that the kubelet runs. */
async function canStopPods(ctx: Context, kube: KubeClient, node: ObservedNode): Promise<boolean> {
  if (!node.ready) return false;
  const heartbeat = await readHeartbeat(kube, node.name);
  if (heartbeat === undefined) return true;
  if (Math.abs(Date.now() - heartbeat.renewedMs) < scaled(heartbeat.intervalMs)) return true;
  // One renewal may come late.
  return (await renewsLease(ctx, kube, node)) || renewsLease(ctx, kube, node);
}

/** Declares what a drain of the node cannot take back. Throws API_UNREACHABLE, KUBE_FAILED. */
export async function writersFreed(
  ctx: Context,
  tools: Tools,
  name: string,
  only: (pod: V1Pod) => boolean = () => true,
): Promise<readonly Declared[]> {
  const kube = await tools.kube(ctx);
  const found = await endangeredWriters(ctx, tools, name, (await podsOnNode(kube, name)).filter(only));
  if (found === undefined) return [];
  const { node, pods } = found;
  const why = node.ready || isUnreachable(node) ? `${name} is unreachable` : `${name} is not Ready`;
  return [await withFenceDevice(ctx, { fleet: tools.fleet, kube }, node, freesPods(name, why, pods))];
}
