// The recording with its references resolved, so that simulating a failure visits only the affected pods.
import type { ObjectName, Pattern } from '../findings.ts';
import {
  itemsOf,
  type Kind,
  type Kinds,
  type LabelSelector,
  type Labels,
  type RecordedNode,
  type RecordedPod,
  type RecordedService,
  type RecordedWorkload,
  type Recording,
  type Requirement,
  type Taint,
} from '../recording.ts';
import { append, compareText } from './maps.ts';
import {
  CORDONED,
  LabelIndex,
  labelOf,
  meets,
  NAMESPACE_NAME,
  OLD_ZONE,
  requirementsOf,
  ZONE,
} from './scheduler/selectors.ts';

export interface Node {
  readonly name: string;
  readonly labels: Labels;
  readonly zone: string | undefined;
  readonly ready: boolean;
  readonly taints: readonly Taint[];
  readonly recorded: RecordedNode;
  readonly pods: Pod[];
  /** The cache of `freeResources`. */
  readonly free: Map<number, ReadonlyMap<string, number>>;
}

export interface Pod {
  readonly recorded: RecordedPod;
  readonly node: Node | undefined;
  readonly group: Group;
  /** The pod is a ready endpoint of its Services. */
  readonly serving: boolean;
}

/** Pods of one workload that are identical for scheduling. */
export interface Group {
  readonly cluster: Cluster;
  readonly spec: RecordedPod;
  readonly priority: number;
  readonly workload: Workload;
  readonly pods: Pod[];
  readonly subjects: Subject[];
  readonly memos: unknown[];
}

type Controller = 'replicas' | 'stateful' | 'job' | 'daemon' | 'static' | 'none' | 'other';

export interface Workload {
  readonly name: ObjectName;
  readonly controller: Controller;
  readonly recorded: RecordedWorkload | undefined;
  readonly accepted: string | undefined;
  readonly groups: Group[];
}

/** What can stop: a Service, or a workload that no Service selects. */
export interface Subject {
  readonly name: ObjectName;
  readonly service?: RecordedService;
  readonly groups: readonly Group[];
  readonly serving: number;
  readonly accepted: string | undefined;
  /** Its groups are the members of this set. */
  readonly set?: MemberSet;
  /** Its clients need the set's primary. */
  readonly needsPrimary?: boolean;
  /** A Service for single members, standbys, metrics or the pods of one node. Another subject speaks for it. */
  readonly isAuxiliary?: boolean;
  /** For one member of a set: a client that names it. */
  readonly namedBy?: Workload;
}

/** Pods with an identity, which are available only together. */
export interface MemberSet {
  readonly name: ObjectName;
  readonly pattern: Pattern;
  readonly sign: string;
  readonly groups: readonly Group[];
  /** The members that it should have. */
  readonly size: number;
  readonly primary: readonly Group[];
  /** The pods that promote a standby. */
  readonly operator: readonly Group[];
  /** An operator adapts the PodDisruptionBudgets when a node is cordoned. */
  readonly managesBudgets: boolean;
  /** The CSI drivers whose volumes it serves. */
  readonly drivers?: RegExp;
}

export interface Cluster {
  readonly recording: Recording;
  /** By name, sorted. */
  readonly nodes: Map<string, Node>;
  readonly zones: Map<string, Node[]>;
  readonly groups: Group[];
  readonly subjects: Subject[];
  /** By `namespace/name`. */
  readonly services: Map<string, Subject>;
  readonly namespaces: Map<string, Kinds['namespaces']>;
  readonly memos: unknown[];
}

export { itemsOf };

/** Without a namespace: whether the kind was listed in all namespaces. */
export function isSeen({ objects }: Recording, kind: Kind, namespace?: string): boolean {
  const listed = objects[kind];
  return listed?.seen === true && (listed.namespaces?.includes(namespace ?? '') ?? true);
}

export function keyOf({ namespace, name }: { namespace?: string; name: string }): string {
  return namespace === undefined ? name : `${namespace}/${name}`;
}

export const objectName = (name: ObjectName): string => `${name.kind} ${keyOf(name)}`;

let memoCount = 0;

/** Like `memoizeByObject`, but the cluster or group holds the value: a WeakMap lookup is several times slower. */
export function memo<K extends { readonly memos: unknown[] }, V extends NonNullable<unknown>>(
  compute: (key: K) => V,
): (key: K) => V {
  const slot = memoCount++;
  return (key) => {
    key.memos[slot] ??= compute(key);
    return key.memos[slot] as V;
  };
}

/** Without subjects, which `buildModel` adds. */
export function indexCluster(recording: Recording): Cluster {
  const cluster: Cluster = {
    recording,
    nodes: new Map(),
    zones: new Map(),
    groups: [],
    subjects: [],
    services: new Map(),
    namespaces: new Map(itemsOf(recording, 'namespaces').map((namespace) => [namespace.name, namespace])),
    memos: [],
  };
  addNodes(cluster);
  addPods(cluster);
  return cluster;
}

function addNodes({ recording, nodes, zones }: Cluster): void {
  // If Nodes were not seen, their names come from the pods.
  const named = () => new Set(itemsOf(recording, 'pods').flatMap(({ node }) => node ?? []));
  const recorded: RecordedNode[] = isSeen(recording, 'nodes')
    ? [...itemsOf(recording, 'nodes')]
    : [...named()].map((name) => ({ name, labels: {}, ready: true, allocatable: {}, addresses: [] }));
  for (const one of recorded.sort((a, b) => compareText(a.name, b.name))) {
    const { name, labels, ready, taints = [], unschedulable } = one;
    const label = labelOf(labels, ZONE) || labelOf(labels, OLD_ZONE) || undefined;
    // Outside availability zones, Azure puts the number of a fault domain there.
    const isAzure =
      one.provider === 'azure' || Object.keys(labels).some((key) => key.startsWith('kubernetes.azure.com/'));
    const zone = isAzure && /^\d$/.test(label ?? '') ? undefined : label;
    const all = unschedulable ? [...taints, CORDONED] : taints;
    const node = { name, labels, zone, ready, taints: all, recorded: one, pods: [], free: new Map() };
    nodes.set(name, node);
    if (zone !== undefined) append(zones, zone, node);
  }
}

const CONTROLLERS = new Map<string, Controller>([
  ['Deployment', 'replicas'],
  ['ReplicaSet', 'replicas'],
  ['ReplicationController', 'replicas'],
  ['StatefulSet', 'stateful'],
  ['Job', 'job'],
  ['DaemonSet', 'daemon'],
  ['Node', 'static'],
]);

export const WORKLOAD_KINDS = {
  Deployment: 'deployments',
  ReplicaSet: 'replicaSets',
  StatefulSet: 'statefulSets',
  DaemonSet: 'daemonSets',
} as const;

const recordedWorkloads = memo(({ recording }: Cluster) => {
  const entries = Object.entries(WORKLOAD_KINDS).flatMap(([kind, list]) =>
    itemsOf(recording, list).map((workload) => [`${kind}/${keyOf(workload)}`, workload] as const),
  );
  return new Map<string, RecordedWorkload>(entries);
});

function workloadName(cluster: Cluster, { owner, namespace, name, labels }: RecordedPod): ObjectName {
  if (owner === undefined || owner.kind === 'Node') return { kind: 'Pod', namespace, name };
  if (owner.kind === 'ReplicaSet') {
    const set = recordedWorkloads(cluster).get(`ReplicaSet/${namespace}/${owner.name}`);
    if (set?.owner !== undefined) return { kind: set.owner.kind, namespace, name: set.owner.name };
    const suffix = `-${labelOf(labels, 'pod-template-hash')}`;
    if (set === undefined && owner.name.endsWith(suffix))
      return { kind: 'Deployment', namespace, name: owner.name.slice(0, -suffix.length) };
  }
  return { kind: owner.kind, namespace, name: owner.name };
}

function signature(pod: RecordedPod, { controller }: Workload): string {
  // Each DaemonSet pod has an affinity to its own node, and is never rescheduled.
  const nodeAffinity = controller === 'daemon' ? undefined : pod.nodeAffinity;
  return JSON.stringify([
    [pod.labels, pod.requests, pod.priority, pod.preemptionPolicy, pod.schedulerName, pod.hostNetwork, pod.hostPorts],
    [pod.nodeSelector, nodeAffinity, pod.podAffinity, pod.podAntiAffinity, pod.spread, pod.tolerations],
    [pod.claims, pod.uses, pod.apiHost, pod.accepted],
  ]);
}

/**
 * Tells a long-running pod from a one-off task. For example, a PodDisruptionBudget selects it, or a virtual machine
 * owns it.
 */
export function isMeantToStay({ recording }: Cluster, { namespace, labels, owner }: RecordedPod): boolean {
  const selects = (one: { namespace: string }, by?: LabelSelector) =>
    one.namespace === namespace && by && meets(labels, requirementsOf(by));
  return (
    /Machine/.test(owner?.kind ?? '') ||
    itemsOf(recording, 'budgets').some((one) => owner && selects(one, one.selector)) ||
    itemsOf(recording, 'services').some(
      (one) => (one.clusterIP || one.type) && selects(one, one.selector && { matchLabels: one.selector }),
    )
  );
}

function addPods(cluster: Cluster): void {
  const workloads = new Map<string, { workload: Workload; groups: Map<string, Group> }>();
  for (const recorded of itemsOf(cluster.recording, 'pods')) {
    const name = workloadName(cluster, recorded);
    const id = `${name.kind}/${keyOf(name)}`;
    const { workload, groups } = workloads.getOrInsertComputed(id, () => {
      const custom = recorded.transient && (name.kind === 'Job' || !isMeantToStay(cluster, recorded)) ? 'job' : 'other';
      const controller = recorded.owner === undefined ? 'none' : (CONTROLLERS.get(recorded.owner.kind) ?? custom);
      const own = recordedWorkloads(cluster).get(id);
      const accepted = own?.accepted ?? recorded.accepted ?? cluster.namespaces.get(recorded.namespace)?.accepted;
      return { workload: { name, controller, recorded: own, accepted, groups: [] }, groups: new Map() };
    });
    const group = groups.getOrInsertComputed(signature(recorded, workload), () => {
      const made = {
        cluster,
        spec: recorded,
        priority: recorded.priority ?? 0,
        workload,
        pods: [],
        subjects: [],
        memos: [],
      };
      workload.groups.push(made);
      cluster.groups.push(made);
      return made;
    });
    const node = cluster.nodes.get(recorded.node ?? '');
    const pod = { recorded, node, group, serving: recorded.ready && !recorded.terminating && node?.ready === true };
    group.pods.push(pod);
    node?.pods.push(pod);
  }
}

/** If the workload was not seen, an evicted pod of a lost node counts until it is replaced. */
export function replicasOf({ recorded, groups, controller }: Workload): number {
  if (recorded?.replicas !== undefined) return recorded.replicas;
  const pods = groups.flatMap((group) => group.pods).filter((pod) => !pod.recorded.terminating || isStranded(pod));
  const staying = pods.filter((pod) => !pod.recorded.terminating);
  return (controller === 'replicas' && staying.length) || pods.length;
}

/** No kubelet reports for its node, so nothing confirms the end of the pod. */
export function isStranded({ node }: Pod): boolean {
  return node?.ready === false && node.recorded.reason === undefined;
}

export function servingPods(groups: readonly Group[]): Pod[] {
  return groups.flatMap(({ pods }) => pods.filter(({ serving }) => serving));
}

export const workloadsOf = memo(({ groups }: Cluster): Workload[] => [
  ...new Set(groups.map(({ workload }) => workload)),
]);

/** Whether scheduling can be simulated. */
export const knowsNodes = memo(({ recording }: Cluster): boolean =>
  itemsOf(recording, 'nodes').some(({ allocatable }) => Object.keys(allocatable).length > 0),
);

export function staysOnNode({ controller }: Workload): boolean {
  return controller === 'daemon' || controller === 'static';
}

const groupLabels = ({ spec }: Group): Labels => spec.labels;
const everyGroup = memo(({ groups }: Cluster) => new LabelIndex(groupLabels, groups));
const groupsByNamespace = memo(({ groups }: Cluster) => {
  const lists = new Map<string, Group[]>();
  for (const group of groups) append(lists, group.spec.namespace, group);
  return new Map([...lists].map(([namespace, list]) => [namespace, new LabelIndex(groupLabels, list)]));
});

/** Without a namespace, it searches all namespaces. */
export function selectGroups(cluster: Cluster, namespace: string | undefined, by: readonly Requirement[]): Group[] {
  return (namespace === undefined ? everyGroup(cluster) : groupsByNamespace(cluster).get(namespace))?.select(by) ?? [];
}

export function selectedBy(cluster: Cluster, { namespace, selector, type }: RecordedService): Group[] {
  const requirements = type === 'ExternalName' ? [] : requirementsOf({ matchLabels: selector ?? {} });
  return requirements.length === 0 ? [] : selectGroups(cluster, namespace, requirements);
}

export function namespaceLabels({ namespaces }: Cluster, name: string): Labels {
  return { ...namespaces.get(name)?.labels, [NAMESPACE_NAME]: name };
}

/** If Namespaces were not seen, only a selector on their names can be evaluated. */
export function canSelectNamespaces({ recording }: Cluster, requirements: readonly Requirement[]): boolean {
  return isSeen(recording, 'namespaces') || requirements.every(({ key }) => key === NAMESPACE_NAME);
}
