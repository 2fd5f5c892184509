// What does not serve yet after a node has started, although every health condition may hold.
import { mapLimit } from '../../../core/concurrency.ts';
import type { Context } from '../../../core/context.ts';
import { messageOf } from '../../../core/errors.ts';
import { isPresent } from '../../../core/reading.ts';
import { abbreviateNames, firstLine } from '../../../core/text.ts';
import { scaled } from '../../../core/time/time-factor.ts';
import { throwIfAborted } from '../../../core/time/wait.ts';
import type { Fleet } from '../../../machines/fleet.ts';
import type { Machine } from '../../../machines/machine.ts';
import { CILIUM_START_MS } from '../../../node/addons/cilium/start-time.ts';
import { isOurs } from '../../../spec/owners.ts';
import { waitsForApplications } from '../../../spec/settings/rolling-update.ts';
import { startingEntryPoints } from '../../addons/check-addons.ts';
import { agentBacklog } from '../../cilium/startup.ts';
import type { V1Pod } from '../../kube/api-types.ts';
import type { KubeClient } from '../../kube/client.ts';
import { PROBE_CONCURRENCY, readyNodes } from '../../network/network.ts';
import type { Observation } from '../../observed.ts';
import { isDaemonSetPod, isReady, livePods, podName } from '../../pods/pods.ts';
import { readRunningContainers } from '../../pods/running-containers.ts';
import { reconnectingGateways } from './gateway.ts';
import {
  hasJustBecomeReady,
  isStarting,
  readySinceMs,
  STARTING_MS,
  wasStuckBefore,
  workloadsLackingPods,
} from './pods.ts';

/** Each agent lists all pods of the cluster, so only those that started last are asked. */
const AGENTS = 8;

export interface Startup {
  /** What does not serve yet, a clause each. */
  readonly pending: readonly string[];
  /** Pods have become ready, and Services may not use them yet. */
  readonly isPropagating?: boolean;
  /** No node has started lately, so nothing was inspected. */
  readonly isOver?: true;
}

const OVER: Startup = { pending: [], isOver: true };

const listed = (label: string, names: readonly string[]): readonly string[] =>
  names.length === 0 ? [] : [`${label}: ${abbreviateNames(names)}`];

/** Sends no request unless a kubelet has started lately. Throws API_UNREACHABLE, KUBE_FAILED, ABORTED. */
export async function inspectStartup(
  ctx: Context,
  fleet: Fleet,
  observed: Observation,
  connect: () => Promise<KubeClient>,
): Promise<Startup> {
  const { spec } = fleet;
  const { takenAtMs: nowMs, kube: seen } = observed;
  const startOf = (node: string): number =>
    observed.machines[node]?.facts?.units['kubelet.service']?.activeSinceMs ?? 0;
  const nodes = readyNodes(spec, observed)
    .map(({ name }) => name)
    .sort((a, b) => startOf(b) - startOf(a));
  const started = nodes.filter((node) => nowMs - startOf(node) < scaled(CILIUM_START_MS + STARTING_MS));
  if (started.length === 0 || !isPresent(seen)) return OVER;

  const kube = await connect();
  const live = (await livePods(kube)).filter((pod) => !pod.metadata?.deletionTimestamp);
  // Applications cannot start before the node's pod network and DNS, so their time counts from then.
  const daemons = podsOn(started, live).filter(
    (pod) => pod.metadata?.namespace === 'kube-system' && isDaemonSetPod(pod),
  );
  if (nowMs - Math.max(...started.map(startOf), ...daemons.map(readySinceMs)) > scaled(STARTING_MS)) return OVER;

  const unscheduled = live.filter((pod) => !pod.spec?.nodeName);
  const servers = [...podsOn(nodes, live), ...unscheduled].filter((pod) => pod.spec?.restartPolicy === 'Always');
  const awaited = waitsForApplications(spec)
    ? servers.filter((pod) => !wasStuckBefore(pod, startOf(pod.spec?.nodeName ?? '')))
    : [];
  const hasCilium = isOurs(spec, 'pod-network') && spec.networking.cni === 'cilium' && !spec.networking.former;
  // The cheapest first, because starting pods need the CPU.
  const stages: readonly (() => Promise<readonly string[]>)[] = [
    async () => listed('starting', awaited.filter((pod) => isStarting(pod, nowMs)).map(podName)),
    async () => listed('may have old routes', reconnectingGateways(observed, servers).map(podName)),
    async () => listed('lacking pods', waitsForApplications(spec) ? await workloadsLackingPods(kube, live) : []),
    () => onEach(ctx, fleet, started, (one) => staleStatuses(ctx, one, startOf(one.name), podsOn([one.name], servers))),
    () => onEach(ctx, fleet, hasCilium ? nodes.slice(0, AGENTS) : [], (one) => agentBacklog(ctx, one, servers)),
    async () => listed('not serving yet', await startingEntryPoints({ ctx, fleet, kube, observed, seen })),
  ];
  for (const stage of stages) {
    const pending = await stage();
    if (pending.length > 0) return { pending };
  }
  return { pending: [], isPropagating: awaited.some((pod) => hasJustBecomeReady(pod, nowMs)) };
}

function podsOn(nodes: readonly string[], pods: readonly V1Pod[]): readonly V1Pod[] {
  const names = new Set(nodes);
  return pods.filter(({ spec }) => names.has(spec?.nodeName ?? ''));
}

async function onEach(
  ctx: Context,
  fleet: Fleet,
  nodes: readonly string[],
  read: (machine: Machine) => Promise<readonly string[]>,
): Promise<readonly string[]> {
  const results = await mapLimit(nodes, PROBE_CONCURRENCY, async (node): Promise<readonly string[]> => {
    try {
      return await read(fleet.machine(node));
    } catch (error) {
      throwIfAborted(ctx);
      return [`cannot check ${node}: ${firstLine(messageOf(error))}`];
    }
  });
  return results.flat();
}

async function staleStatuses(
  ctx: Context,
  machine: Machine,
  kubeletStartMs: number,
  pods: readonly V1Pod[],
): Promise<readonly string[]> {
  // The host does not see the containers of gVisor or Kata.
  const old = pods.filter((pod) => isReady(pod) && readySinceMs(pod) < kubeletStartMs && !pod.spec?.runtimeClassName);
  if (old.length === 0) return [];
  const runs = await readRunningContainers(ctx, machine);
  return listed(`ready in the API, but not running on ${machine.name}`, old.filter((pod) => !runs(pod)).map(podName));
}
