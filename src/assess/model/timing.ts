// How long Kubernetes takes to notice a lost node and to evict its pods. The defaults are kube-controller-manager's.
import { EXCLUDE_DISRUPTION, TAINT_HOLD_LABEL } from '../../spec/settings/eviction.ts';
import { durationMs } from '../../spec/upstream/kinds.ts';
import type { Duration, Findings } from '../findings.ts';
import { type Cluster, type Group, memo, type Node } from './cluster.ts';
import { type Component, configMap, type Instance, KUBEADM_CONFIG, layoutOf } from './control-plane/layout.ts';
import { append } from './maps.ts';
import { labelOf, OLD_REGION, OLD_ZONE, REGION, tolerationFor, UNREACHABLE, ZONE } from './scheduler/selectors.ts';

/** A kubelet renews its lease at least this often, so its last heartbeat may be this old when the node fails. */
const HEARTBEAT_SECONDS = 10;
/** From a pod's creation to its ready endpoint, without an image pull and the initial delay of probes. */
const START_SECONDS = 15;
/** A measured start above this is ignored: the pod was waiting for something else, such as the pod network. */
const LONGEST_START_SECONDS = 300;
/** The default `terminationGracePeriodSeconds`. */
export const TERMINATION: Duration = { min: 0, max: 30 };
/** Detaching a volume from a healthy node and attaching it to another. */
export const REATTACH: Duration = { min: 5, max: 60 };
/** An operator takes its Lease, and promotes a standby. */
export const PROMOTION: Duration = { min: 0, max: 60 };

export function plus(...all: readonly Duration[]): Duration {
  return all.reduce((a, b) => ({ min: a.min + b.min, max: a.max + b.max }));
}

export function exactly(seconds: number): Duration {
  return { min: seconds, max: seconds };
}

type Flags = Instance['flags'];

/** Of each instance. Without their pods, kubeadm-config may have them. */
function flagsOf(cluster: Cluster, component: Component): [Flags, ...Flags[]] {
  const [first, ...rest] = layoutOf(cluster).instances[component].flatMap(({ flags }) => (flags ? [flags] : []));
  return [first ?? configMap(cluster, KUBEADM_CONFIG)?.extraArgs?.[component], ...rest];
}

const settingsOf = memo((cluster: Cluster) => {
  const all = flagsOf(cluster, 'kube-controller-manager');
  const [flags] = all;
  const seconds = (flag: string, otherwise: number, from = flags) =>
    (durationMs(from?.[flag]) ?? otherwise * 1000) / 1000;
  const number = (flag: string, otherwise: number) => (Number(flags?.[flag]) >= 0 ? Number(flags?.[flag]) : otherwise);
  const [anyNode] = cluster.nodes.values();
  const minor = /^v?1\.(\d+)/.exec(cluster.recording.serverVersion ?? anyNode?.recorded.kubeletVersion ?? '')?.[1];
  return {
    // Any instance may be the leader.
    graces: all.map((one) => seconds('node-monitor-grace-period', Number(minor) < 32 ? 40 : 50, one)),
    period: seconds('node-monitor-period', 5),
    election: seconds('leader-elect-lease-duration', 15) + 2 * seconds('leader-elect-retry-period', 2),
    rate: number('node-eviction-rate', 0.1),
    secondaryRate: number('secondary-node-eviction-rate', 0.01),
    largeZone: number('large-cluster-size-threshold', 50),
    unhealthyShare: number('unhealthy-zone-threshold', 0.55),
  };
});

export const timingsOf = memo((cluster: Cluster): Findings['timings'] => ({
  graceSeconds: Math.max(...settingsOf(cluster).graces),
  tolerationSeconds: Number(flagsOf(cluster, 'kube-apiserver')[0]?.['default-unreachable-toleration-seconds'] ?? 300),
  assumed: flagsOf(cluster, 'kube-controller-manager')[0] === undefined,
}));

/** Until the nodes are NotReady and their pods leave the endpoints of Services. */
export function detection(cluster: Cluster, lost: ReadonlySet<Node>): Duration {
  const { graces, period, election } = settingsOf(cluster);
  const managers = layoutOf(cluster).instances['kube-controller-manager'];
  // The lost controller manager may be the leader. A new leader restarts the grace period.
  const handover = managers.some(({ node }) => node && lost.has(node)) ? election + period : 0;
  return {
    min: Math.max(0, Math.min(...graces) - HEARTBEAT_SECONDS),
    max: Math.max(...graces) + 2 * period + handover,
  };
}

/** The node lifecycle controller's zone. Nodes without labels share one. */
function zoneKey({ labels }: Node): string {
  const region = labelOf(labels, OLD_REGION) ?? labelOf(labels, REGION) ?? '';
  return `${region}/${labelOf(labels, OLD_ZONE) ?? labelOf(labels, ZONE) ?? ''}`;
}

const isCounted = ({ labels }: Node): boolean => labelOf(labels, EXCLUDE_DISRUPTION) === undefined;

const zoneHealth = memo(({ nodes }: Cluster) => {
  const zones = new Map<string, { size: number; notReady: number }>();
  for (const node of [...nodes.values()].filter(isCounted)) {
    const zone = zones.getOrInsertComputed(zoneKey(node), () => ({ size: 0, notReady: 0 }));
    zone.size++;
    if (!node.ready) zone.notReady++;
  }
  return zones;
});

const countedNodes = memo(({ nodes }: Cluster) => {
  const counted = [...nodes.values()].filter(isCounted);
  const holds = [...nodes.values()].map(({ labels }) => Number(labelOf(labels, TAINT_HOLD_LABEL)) || 0);
  return { size: counted.length, ready: counted.filter(({ ready }) => ready).length, hold: Math.max(0, ...holds) };
});

/** The longest wait of each lost node for its NoExecute taint, which is rate-limited by zone. May be Infinity. */
export function taintDelays(cluster: Cluster, lost: ReadonlySet<Node>): ReadonlyMap<Node, number> {
  const { rate, secondaryRate, largeZone, unhealthyShare } = settingsOf(cluster);
  const byZone = new Map<string, Node[]>();
  for (const node of lost) append(byZone, zoneKey(node), node);
  const counted = countedNodes(cluster);
  const left = counted.ready - [...lost].filter((node) => node.ready && isCounted(node)).length;
  // quorate's policy holds the taints back if several nodes are down.
  const hold = counted.size - left > 1 ? counted.hold : 0;
  const delays = new Map<Node, number>();
  for (const [key, nodes] of byZone) {
    const { size, notReady: before } = zoneHealth(cluster).get(key) ?? { size: 0, notReady: 0 };
    const notReady = before + nodes.filter((node) => node.ready && isCounted(node)).length;
    // A zone that is lost completely is evicted at the normal rate.
    const isPartial = notReady < size && notReady > 2 && notReady / size >= unhealthyShare;
    const perSecond = isPartial ? (size > largeZone ? secondaryRate : 0) : rate;
    // With no counted node left, the controller assumes that it is cut off, and stops in all zones that have one.
    const isStopped = perSecond === 0 || (left === 0 && size > 0);
    const queued = isStopped ? Infinity : Math.ceil((nodes.length - 1) / perSecond);
    for (const node of nodes) delays.set(node, queued + (isCounted(node) ? hold : 0));
  }
  return delays;
}

/** How long the group's pods stay bound to an unreachable node. May be Infinity. */
export function tolerationSeconds({ spec, cluster }: Group): number {
  // An export that drops the status may also drop what admission added.
  if (spec.noStatus && !spec.tolerations) return timingsOf(cluster).tolerationSeconds;
  const toleration = tolerationFor({ key: UNREACHABLE, effect: 'NoExecute' }, spec.tolerations);
  return toleration === undefined ? 0 : Math.max(0, toleration.tolerationSeconds ?? Infinity);
}

export const startOf = memo(({ spec, pods }: Group): Duration => {
  const delay = spec.probeDelaySeconds ?? 0;
  const measured = pods
    .flatMap(({ recorded }) => recorded.startSeconds ?? [])
    .filter((one) => one <= LONGEST_START_SECONDS);
  return { min: delay + 1, max: measured.reduce((a, b) => Math.max(a, b), delay + START_SECONDS) };
});
