// Drains a node, like `kubectl drain --ignore-daemonsets --delete-emptydir-data`.

import { mapLimit } from '../../core/concurrency.ts';
import type { Context } from '../../core/context.ts';
import { hasCode, QuorateError } from '../../core/errors.ts';
import type { Timeout } from '../../core/time/time-factor.ts';
import { formatDuration, waitFor } from '../../core/time/wait.ts';
import type { V1Pod } from '../kube/api-types.ts';
import type { KubeClient } from '../kube/client.ts';
import { drainActionFor, evictPod, podName, podsOnNode } from '../pods/pods.ts';
import { cordonNode } from './cordon.ts';

/** Default drain timeout. Leaves time for grace periods (30 s by default) and PodDisruptionBudgets. */
export const DRAIN_DEADLINE_MS = 600_000;

/** kubectl retries a blocked eviction after 5 s, and polls for deleted pods every second. */
const PAUSE_MS = 1_000;
/** Concurrent evictions. A node has a few dozen pods (the kubelet's default limit is 110). */
const PARALLEL = 8;
/** Most pods shown in a progress line. The error lists all of them. */
const SHOWN = 3;

/** How a node is drained. */
export interface DrainOptions {
  /** Timeout for the whole drain, in milliseconds. */
  readonly deadlineMs: Timeout;
  /** Also evicts pods without a controller, which are not recreated. */
  readonly force?: boolean;
  /** Returns once every eviction is accepted, without waiting until the pods are gone. */
  readonly skipWait?: boolean;
  /** Poll interval in milliseconds. Default 1000. */
  readonly pauseMs?: number;
  /** Selects the pods to evict. Default: all pods that a drain evicts. */
  readonly only?: (pod: V1Pod) => boolean;
  /** Gets the pods that each poll is about to evict, and returns those that must wait, with the reason. */
  readonly holdBack?: (pods: readonly V1Pod[]) => Promise<ReadonlyMap<V1Pod, string>>;
  /** Gets the pods that each poll would evict, and returns those that must not be evicted now. */
  readonly spare?: (pods: readonly V1Pod[]) => Promise<Spared | undefined>;
  /** Selects the pods whose turn it is, from those that are not evicted yet. Default: all. */
  readonly next?: (pods: readonly V1Pod[], heldBack: readonly V1Pod[]) => Promise<readonly V1Pod[]>;
}

export interface Spared {
  readonly pods: readonly V1Pod[];
  /** Why the drain waits for them. Absent: it ends without them. */
  readonly reason?: string;
}

/** What became of the pods, each as `namespace/name`. */
export interface DrainReport {
  readonly evicted: readonly string[];
  /** Evicted pods that were still there at the end, because they were not waited for. */
  readonly left: readonly string[];
}

/** State of one drain between polls. */
interface Drain {
  readonly kube: KubeClient;
  readonly node: string;
  readonly force: boolean;
  /** An evicted pod counts as gone. */
  readonly skipWait: boolean;
  readonly only: (pod: V1Pod) => boolean;
  readonly holdBack: DrainOptions['holdBack'];
  readonly spare: DrainOptions['spare'];
  readonly next: DrainOptions['next'];
  /** The UIDs of the pods that the node had at the start. */
  readonly original: Set<string | undefined>;
  /** Names of the pods whose eviction was accepted, by UID. */
  readonly evicted: Map<string, string>;
  /** Why each pod was still on the node at the last poll, by pod name. */
  held: Map<string, string>;
}

/**
 * Cordons a node, evicts its pods within their PodDisruptionBudgets, and waits until they are gone. Mirror pods,
 * finished pods and DaemonSet pods stay. Pods of an unreachable node are evicted but not awaited. Throws DRAIN_BLOCKED
 * with the blocking pods at the deadline, or before any eviction if a pod has no controller. Also throws KUBE_FAILED,
 * API_UNREACHABLE, ABORTED.
 */
export async function drainNode(
  ctx: Context,
  kube: KubeClient,
  node: string,
  options: DrainOptions,
): Promise<DrainReport> {
  const { force = false, skipWait = false, deadlineMs, pauseMs = PAUSE_MS, only = () => true, holdBack } = options;
  const drain: Drain = {
    kube,
    node,
    force,
    skipWait,
    only,
    holdBack,
    spare: options.spare,
    next: options.next,
    original: new Set(),
    evicted: new Map(),
    held: new Map(),
  };
  await prepare(drain);
  const start = Date.now();
  const isFinal = (error: unknown) => hasCode(error, 'APPLICATIONS_NOT_READY');
  try {
    await waitFor(ctx, { condition: `node ${node} is drained`, deadlineMs, intervalMs: pauseMs, isFinal }, () =>
      pollDrain(ctx, drain),
    );
  } catch (error) {
    // The timeout of the whole command has the same code. In both cases the user needs the list of pods.
    if (!hasCode(error, 'WAIT_TIMED_OUT') || drain.held.size === 0) throw error;
    throw blocked(drain, `after ${formatDuration(Date.now() - start)}`, error);
  }
  return { evicted: [...drain.evicted.values()], left: [...drain.held.keys()] };
}

/** Refuses pods without a controller unless forced, then cordons the node. */
async function prepare({ kube, node, force, only, original }: Drain): Promise<void> {
  const { spec } = await kube.get('Node', { name: node });
  const pods = (await podsOnNode(kube, node)).filter(only);
  for (const { metadata } of pods) original.add(metadata?.uid);
  const unmanaged = pods.filter((pod) => drainActionFor(pod) === 'unmanaged').map(podName);
  if (unmanaged.length > 0 && !force) {
    throw new QuorateError(
      'DRAIN_BLOCKED',
      `node ${node} has pods without a controller, which would not be recreated: ${unmanaged.join(', ')}`,
      {
        hint: `move or delete them, or evict them with: quorate node drain ${node} --force`,
        data: { node, pods: unmanaged },
      },
    );
  }
  if (spec?.unschedulable !== true) await cordonNode(kube, node);
}

/** Whether the node can terminate pods; warns if not. A node may become unreachable during the drain. */
async function canEnd(ctx: Context, { kube, node }: Drain): Promise<boolean> {
  const { status } = await kube.get('Node', { name: node });
  if (status?.conditions?.some((condition) => condition.type === 'Ready' && condition.status === 'True')) return true;
  ctx.emit('warning', {
    text: `node ${node} does not answer: its pods are evicted, but it cannot confirm that they have stopped`,
  });
  return false;
}

/** One poll: evicts what can be evicted. Returns true when done, or else what the drain is waiting for. */
async function pollDrain(ctx: Context, drain: Drain): Promise<true | string> {
  const { kube, node, skipWait, evicted, only, original } = drain;
  const hasReturned = (pod: V1Pod) => !original.has(pod.metadata?.uid) && toleratesCordon(pod);
  const all = await podsOnNode(kube, node);
  const selected = all.filter((pod) => drainActionFor(pod) !== 'skip' && only(pod) && !hasReturned(pod));
  const spared = await drain.spare?.(selected.filter((pod) => !isEnding(pod, evicted)));
  const pods = selected.filter((pod) => spared?.reason !== undefined || !spared?.pods.includes(pod));
  const running = pods.filter((pod) => !isEnding(pod, evicted));
  const waiting = new Map(await drain.holdBack?.(running));
  if (spared?.reason !== undefined) for (const pod of spared.pods) waiting.set(pod, spared.reason);
  const next = (await drain.next?.(running, [...waiting.keys()])) ?? running;
  const due = [...next, ...pods.filter((pod) => !running.includes(pod))];
  let staying = running.length - next.length;
  const reasons = await mapLimit(due, PARALLEL, async (pod) => {
    const reason = isEnding(pod, evicted) ? undefined : (waiting.get(pod) ?? (await evict(drain, pod)));
    if (reason === undefined) evicted.set(pod.metadata?.uid ?? podName(pod), podName(pod));
    else staying += 1;
    return [podName(pod), reason ?? 'is still terminating'] as const;
  });
  // In the order of the pods, not of the responses: progress prints each change of the text.
  drain.held = new Map(reasons);
  if (pods.length === 0) return true;
  if (staying === 0 && (skipWait || !(await canEnd(ctx, drain)))) return true;
  return describe(drain.held);
}

/** Requests one eviction, and returns the reason if refused. A pod without a controller may have appeared since. */
async function evict({ kube, force }: Drain, pod: V1Pod): Promise<string | undefined> {
  if (drainActionFor(pod) === 'unmanaged' && !force) return 'it has no controller';
  return evictPod(kube, pod);
}

/** The replacement of such a pod may get the same node again and again. */
export function toleratesCordon({ spec }: V1Pod): boolean {
  return (spec?.tolerations ?? []).some(
    ({ key, operator, effect }) =>
      (key ? key === 'node.kubernetes.io/unschedulable' : operator === 'Exists') &&
      (!effect || effect === 'NoSchedule'),
  );
}

function isEnding({ metadata }: V1Pod, evicted: ReadonlyMap<string, string>): boolean {
  return metadata?.deletionTimestamp !== undefined || evicted.has(metadata?.uid ?? '');
}

function describe(held: ReadonlyMap<string, string>): string {
  const lines = [...held].map(([pod, reason]) => `${pod}: ${reason}`);
  const more = lines.length - SHOWN;
  return lines.slice(0, SHOWN).join('; ') + (more > 0 ? `; and ${more} more` : '');
}

function blocked({ node, held, evicted }: Drain, when: string, cause: unknown): QuorateError {
  const pods = [...held].map(([pod, reason]) => ({ pod, reason }));
  const isRefused = pods.some(({ pod }) => ![...evicted.values()].includes(pod));
  const lines = pods.map(({ pod, reason }) => `  ${pod}: ${reason}`);
  return new QuorateError('DRAIN_BLOCKED', `node ${node} still has pods ${when}\n${lines.join('\n')}`, {
    hint: isRefused ? undefined : 'the pods are still stopping; run the same command again to continue',
    data: { node, pods, evicted: [...evicted.values()] },
    cause,
  });
}
