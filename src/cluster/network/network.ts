// Whether nodes reach each other as pods and API servers do, with a few connections per node. A refused connection
// proves that the host is reachable: only no response counts as a failure.

import { mapLimit } from '../../core/concurrency.ts';
import type { Context } from '../../core/context.ts';
import { ifPresent } from '../../core/reading.ts';
import type { Fleet } from '../../machines/fleet.ts';
import { podNetworkOf } from '../../node/addons/cni.ts';
import { isDualStack } from '../../spec/network/dual-stack.ts';
import { type ClusterSpec, controlPlanes, isNode, type MachineSpec } from '../../spec/types.ts';
import type { KubeClient } from '../kube/client.ts';
import type { Observation } from '../observed.ts';
import { isReady } from '../pods/pods.ts';
import { type DialRequest, type DnsPod, dial } from './dial.ts';
import { chooseProbePairs } from './pairs.ts';
import { tunnelChecks } from './tunnels.ts';

/**
 * Why a node cannot reach another node's pods. agent: the pod network's agent is not running on `at`. entry: the kernel
 * of `from` has no entry for those pods. size: only small packets get through. blocked: no packets do.
 */
export type TunnelFailureCause = 'agent' | 'entry' | 'size' | 'blocked';

/** One connection that was tried. */
export interface ProbedConnection {
  /** Machine names. */
  readonly from: string;
  readonly to: string;
  /** kubelet: the kubelet's port. pod: a CoreDNS pod. tunnel: the other node's own address in the pod network. */
  readonly what: 'kubelet' | 'pod' | 'tunnel';
  /** pods-only: only the pods are blocked; the machine itself gets through. unchecked: `from` could not probe. */
  readonly answer: 'reached' | 'silent' | 'pods-only' | 'unchecked';
  readonly isIPv6?: true;
  /** Set for a tunnel that does not respond. */
  readonly cause?: TunnelFailureCause;
  /** The machine where the cause is, if known. */
  readonly at?: string;
}

export const PROBE_CONCURRENCY = 64;
/** Pods that each node probes. With only one, it would be unclear which end is cut off. */
const PODS_EACH = 2;

/**
 * Every control plane dials every kubelet, as its API server does for logs. Nodes probe each other's tunnel ends, and
 * pods dial DNS on other nodes, because a machine may not forward pod traffic. Covers only Ready, reachable nodes;
 * other checks report the rest. Throws API_UNREACHABLE, KUBE_FAILED, ABORTED.
 */
export async function inspectNetwork(
  ctx: Context,
  fleet: Fleet,
  observed: Observation,
  kube: KubeClient,
): Promise<readonly ProbedConnection[]> {
  const { spec } = fleet;
  const nodes = readyNodes(spec, observed);
  const names = new Set(nodes.map(({ name }) => name));
  // Cilium policies may block traffic from machines to CoreDNS pods.
  const [dns, checksFrom] = await Promise.all([
    spec.networking.cni === 'cilium' ? [] : readDnsPods(kube),
    tunnelChecks(spec, kube),
  ]);
  const planes = new Set(controlPlanes(spec).map(({ name }) => name));
  const pairs = chooseProbePairs([...names]);
  const tunnelsTo = (from: string, peers: readonly string[]) =>
    checksFrom && { peers, tunnels: checksFrom(from, peers) };
  const send = (errands: readonly DialRequest[]) =>
    mapLimit(errands, PROBE_CONCURRENCY, (errand) => dial(ctx, fleet, errand));
  const probed = await send(
    [...names].map((from) => ({
      from,
      kubelets: planes.has(from) ? nodes : [],
      pods: dns
        .filter(({ node }) => node !== from && names.has(node))
        .slice(0, PODS_EACH * (isDualStack(spec) ? 2 : 1)),
      ...tunnelsTo(from, pairs.get(from) ?? []),
    })),
  );
  const isTried = (a: string, b: string) => pairs.get(a)?.includes(b) || pairs.get(b)?.includes(a);
  const suspicions = probed.flatMap(({ from, suspects }) => {
    const others = suspects.filter((name) => name !== from && names.has(name) && !isTried(from, name));
    return others.length === 0 ? [] : [{ from, kubelets: [], pods: [], ...tunnelsTo(from, others) }];
  });
  const paths = [...probed, ...(await send(suspicions))].flatMap((result) => result.paths);
  return blameAgents(
    fleet,
    kube,
    paths.filter(({ to }) => names.has(to)),
  );
}

/** A request through the API server to any other node would only wait for its timeout. */
export function withOpenKubeletPort(paths: readonly ProbedConnection[] = []): readonly string[] {
  const dialled = paths.filter(({ what }) => what === 'kubelet');
  const closed = new Set(dialled.flatMap(({ to, answer }) => (answer === 'silent' ? to : [])));
  return [...new Set(dialled.map(({ to }) => to))].filter((name) => !closed.has(name));
}

/** The nodes that are Ready and reachable. */
export function readyNodes(spec: ClusterSpec, { kube, machines }: Observation): readonly MachineSpec[] {
  const ready = new Set(ifPresent(kube)?.nodes.flatMap(({ name, ready: is }) => (is ? [name] : [])));
  return spec.machines.filter((one) => isNode(one) && ready.has(one.name) && machines[one.name]?.facts !== undefined);
}

/** One CoreDNS pod of each node, ready or not: a crashing pod still has a network. */
async function readDnsPods(kube: KubeClient): Promise<readonly DnsPod[]> {
  const pods = await kube.list('Pod', { namespace: 'kube-system', labelSelector: 'k8s-app=kube-dns' });
  const seen = new Set<string>();
  return pods.items.flatMap((pod) => {
    const { metadata, spec, status } = pod;
    const isThere = status?.phase === 'Running' && metadata?.deletionTimestamp === undefined;
    const node = spec?.nodeName;
    if (!isThere || !node || !status?.podIP || seen.has(node)) return [];
    seen.add(node);
    return (status.podIPs ?? [{ ip: status.podIP }]).map(({ ip }) => ({ node, ip, isReady: isReady(pod) }));
  });
}

/**
 * Blames the network agent on nodes where it does not run. flannel's tunnels work without the agent, but the agent has
 * to write their entries.
 */
async function blameAgents(
  { spec }: Fleet,
  kube: KubeClient,
  paths: readonly ProbedConnection[],
): Promise<readonly ProbedConnection[]> {
  const { agent } = podNetworkOf(spec);
  const isItsWork = ({ cause }: ProbedConnection) =>
    cause === 'entry' || (cause === 'blocked' && spec.networking.cni === 'cilium');
  if (agent === undefined || !paths.some(isItsWork)) return paths;
  const pods = await kube.list('Pod', agent.pods);
  const running = new Set(pods.items.filter(isReady).map((pod) => pod.spec?.nodeName));
  return paths.map((path) => {
    const at = [path.from, path.to].find((name) => !running.has(name));
    return at !== undefined && isItsWork(path) ? { ...path, cause: 'agent', at } : path;
  });
}
