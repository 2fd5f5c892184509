import { refusesNewPolicies } from '../../node/addons/refuse-policies.ts';
import { RECORD_NAME, readRecord } from '../../node/cluster-record.ts';
import { POD_DIGEST_ANNOTATION } from '../../node/control-plane/static-pod.ts';
import { meshOf } from '../../spec/network/mesh.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import { readApiUsers } from '../addons/api-users.ts';
import { misplacedServices } from '../addons/fixed-addresses.ts';
import { readWorkloads } from '../addons/workloads.ts';
import { readMeshCertificates } from '../cilium/mesh/ca.ts';
import { hasEndedOperatorPods } from '../cilium/operator-pods.ts';
import { fenceWatcherIn } from '../fencing/fence-watcher.ts';
import { digestsOf, listAddons } from '../kube/addons.ts';
import type { KubernetesObject, V1Node, V1Pod } from '../kube/api-types.ts';
import type { KubeClient } from '../kube/client.ts';
import { componentOfLease, machineOfHolder } from '../kube/elections.ts';
import type { ObjectOf } from '../kube/kinds.ts';
import { AWAITED_MAP, MOVES_MAP, REBOOT_MAP, SPREAD_MAP } from '../kube/progress-map.ts';
import { hasEnforcer } from '../network/unenforced-policies.ts';
import { CORDONED_BY_ANNOTATION } from '../nodes/cordon.ts';
import { REBOOTS } from '../nodes/reboot-progress.ts';
import type { KubeState, ObservedKube, ObservedNode, ObservedStaticPod, RunProgress } from '../observed-kube.ts';
import { isMirrorPod, isReady, unreadySinceMs } from '../pods/pods.ts';
import { MOVES } from '../volumes/move-progress.ts';

const ROLE_PREFIX = 'node-role.kubernetes.io/';

/** Beside the observation and not in it, because Secrets are among the objects. */
const addonsByDigests = new WeakMap<ObservedKube['addons'], readonly KubernetesObject[]>();

/** The objects whose digests an observation has. Undefined if readKube has not made it. */
export function observedAddons({ addons }: ObservedKube): readonly KubernetesObject[] | undefined {
  return addonsByDigests.get(addons);
}

/** Reads everything of ObservedKube. Throws API_UNREACHABLE or KUBE_FAILED. */
export async function readKube(kube: KubeClient, spec?: ClusterSpec): Promise<ObservedKube> {
  const [state, addons, config, recorded, apiUsers, progress, meshCertificates, isEnforced, hasEnded] =
    await Promise.all([
      readKubeState(kube, spec),
      listAddons(kube),
      readConfigMap(kube, 'kubeadm-config'),
      readConfigMap(kube, RECORD_NAME),
      readApiUsers(kube),
      readProgress(kube),
      spec && meshOf(spec) && readMeshCertificates(kube),
      spec && refusesNewPolicies(spec) && hasEnforcer(kube),
      spec?.networking.cni === 'cilium' && hasEndedOperatorPods(kube),
    ]);
  const misplaced = spec === undefined ? [] : misplacedServices(spec, addons);
  const clusterConfiguration = config?.ClusterConfiguration;
  // Without its digest, a misplaced Service is applied again.
  const digests = { ...digestsOf(addons), ...Object.fromEntries(misplaced.map(({ key }) => [key, ''])) };
  addonsByDigests.set(digests, addons);
  return {
    ...state,
    addons: digests,
    ...(misplaced.length === 0 ? {} : { misplaced }),
    ...(meshCertificates && { meshCertificates }),
    ...(isEnforced && { hasPolicyEnforcer: true }),
    ...(hasEnded && { hasEndedOperatorPods: true }),
    ...(apiUsers.length === 0 ? {} : { apiUsers }),
    ...progress,
    ...(clusterConfiguration === undefined ? {} : { clusterConfiguration }),
    ...readRecord(recorded),
  };
}

/** The ConfigMaps in which runs keep their progress. */
async function readProgress(kube: KubeClient): Promise<RunProgress> {
  const [awaited, spread, reboots, moves] = await Promise.all(
    [AWAITED_MAP, SPREAD_MAP, REBOOT_MAP, MOVES_MAP].map((name) => readConfigMap(kube, name)),
  );
  return {
    ...(awaited && { awaited: Object.keys(awaited) }),
    ...(spread && { hasSpreadRecord: true }),
    ...(reboots && { reboots: REBOOTS.readable(reboots) }),
    ...(moves && { volumeMoves: Object.values(MOVES.readable(moves)) }),
  };
}

/** Reads only the state that changes by itself: cheap enough to poll. Throws API_UNREACHABLE, KUBE_FAILED. */
export async function readKubeState(kube: KubeClient, spec?: ClusterSpec): Promise<KubeState> {
  const [version, nodes, leases, workloads, dnsNodes, planePods] = await Promise.all([
    kube.request<{ readonly gitVersion: string }>('read the version', '/version'),
    readNodes(kube),
    listLeases(kube),
    readWorkloads(kube, spec),
    readDnsNodes(kube),
    readSystemPods(kube, CONTROL_PLANE_LABEL),
  ]);
  const fenceWatcher = fenceWatcherIn(leases);
  return {
    version: version.gitVersion,
    nodes,
    leases: leadersOf(leases),
    ...(fenceWatcher && { fenceWatcher }),
    workloads,
    dnsNodes,
    staticPods: staticPodsOf(planePods),
  };
}

/** The node of each ready DNS pod. Throws API_UNREACHABLE, KUBE_FAILED. */
export async function readDnsNodes(kube: KubeClient): Promise<string[]> {
  return (await readSystemPods(kube, DNS_LABEL)).filter(isReady).map(nodeOf);
}

/** One node, if it has registered, and its static pods. Throws API_UNREACHABLE, KUBE_FAILED. */
export async function readNodeState(kube: KubeClient, name: string): Promise<Pick<KubeState, 'nodes' | 'staticPods'>> {
  const [nodes, pods] = await Promise.all([
    readNodes(kube, named(name)),
    readSystemPods(kube, CONTROL_PLANE_LABEL, `spec.nodeName=${name}`),
  ]);
  return { nodes, staticPods: staticPodsOf(pods) };
}

function staticPodsOf(pods: readonly V1Pod[]): KubeState['staticPods'] {
  const mirrors = pods.filter(isMirrorPod);
  return Object.fromEntries(mirrors.map((pod) => [pod.metadata?.name ?? '', toStaticPod(pod)]));
}

interface Selector {
  readonly fieldSelector?: string;
  readonly labelSelector?: string;
}

/** For steps that run once for each machine: listing all nodes there would grow with the square of their number. */
export const named = (name: string): Selector => ({ fieldSelector: `metadata.name=${name}` });

/** Every Node object, or those selected. Throws API_UNREACHABLE, KUBE_FAILED. */
export async function readNodes(kube: KubeClient, selector: Selector = {}): Promise<ObservedNode[]> {
  const nodes = await kube.list('Node', selector);
  return nodes.items.map(toNode);
}

/** The leader of each component, by component name. Throws API_UNREACHABLE, KUBE_FAILED. */
export async function readLeases(kube: KubeClient): Promise<KubeState['leases']> {
  return leadersOf(await listLeases(kube));
}

async function listLeases(kube: KubeClient): Promise<ObjectOf<'Lease'>[]> {
  return (await kube.list('Lease', { namespace: 'kube-system' })).items;
}

function leadersOf(leases: readonly ObjectOf<'Lease'>[]): KubeState['leases'] {
  return Object.fromEntries(
    leases.flatMap(({ metadata, spec }) => {
      const program = componentOfLease(metadata?.name);
      if (program === undefined) return [];
      const renewedMs = new Date(spec?.renewTime ?? 0).getTime();
      const holder = machineOfHolder(spec?.holderIdentity);
      return [[program, { holder, renewedMs, transitions: spec?.leaseTransitions ?? 0 }]];
    }),
  );
}

/** When the kubelet last renewed its Lease, in epoch ms by the node's clock. Throws API_UNREACHABLE, KUBE_FAILED. */
export async function readNodeHeartbeat(kube: KubeClient, node: string): Promise<number> {
  const lease = await kube.get('Lease', { namespace: 'kube-node-lease', name: node });
  return new Date(lease.spec?.renewTime ?? 0).getTime();
}

/** Data of a ConfigMap in kube-system; undefined before it is written. */
async function readConfigMap(kube: KubeClient, name: string): Promise<Record<string, string> | undefined> {
  const maps = await kube.list('ConfigMap', { namespace: 'kube-system', ...named(name) });
  return maps.items[0] && (maps.items[0].data ?? {});
}

/** On CoreDNS (node/addons/coredns.ts), as kubeadm labels it. */
const DNS_LABEL = 'k8s-app=kube-dns';
/** On the static pods of control planes (node/control-plane/static-pod.ts), as kubeadm labels them. */
const CONTROL_PLANE_LABEL = 'tier=control-plane';

/** Takes a selector because kube-system also has DaemonSet pods, one or more for every node. */
async function readSystemPods(kube: KubeClient, labelSelector: string, fieldSelector?: string): Promise<V1Pod[]> {
  const pods = await kube.list('Pod', { namespace: 'kube-system', labelSelector, fieldSelector });
  return pods.items;
}

function nodeOf({ spec }: V1Pod): string {
  return spec?.nodeName ?? '';
}

function toStaticPod(pod: V1Pod): ObservedStaticPod {
  const container = pod.status?.containerStatuses?.[0];
  const waiting = container?.state?.waiting?.reason;
  return {
    ready: isReady(pod),
    digest: pod.metadata?.annotations?.[POD_DIGEST_ANNOTATION] ?? '',
    unreadySinceMs: unreadySinceMs(pod),
    restarts: container?.restartCount ?? 0,
    ...(waiting === undefined ? {} : { waiting }),
  };
}

/** A Node object as quorate sees it. */
export function toNode(node: V1Node): ObservedNode {
  const labels = node.metadata?.labels ?? {};
  const ready = node.status?.conditions?.find(({ type }) => type === 'Ready');
  const pressures = (node.status?.conditions ?? []).flatMap(({ type, status }) =>
    type.endsWith('Pressure') && status === 'True' ? [type] : [],
  );
  // After an outage of the API, the transition is much later than the last heartbeat.
  const lastReadyMs = Math.min(Date.parse(ready?.lastHeartbeatTime ?? ''), Date.parse(ready?.lastTransitionTime ?? ''));
  const isCordoned = node.spec?.unschedulable === true;
  const cordonedFor = isCordoned ? node.metadata?.annotations?.[CORDONED_BY_ANNOTATION] : undefined;
  return {
    name: node.metadata?.name ?? '',
    ready: ready?.status === 'True',
    schedulable: node.spec?.unschedulable !== true,
    ...(cordonedFor === undefined ? {} : { cordonedFor }),
    roles: Object.keys(labels).flatMap((label) =>
      label.startsWith(ROLE_PREFIX) ? [label.slice(ROLE_PREFIX.length)] : [],
    ),
    version: node.status?.nodeInfo?.kubeletVersion ?? '',
    address: node.status?.addresses?.find(({ type }) => type === 'InternalIP')?.address ?? '',
    ...(node.status?.nodeInfo?.bootID ? { bootId: node.status.nodeInfo.bootID } : {}),
    ...(node.spec?.providerID ? { providerID: node.spec.providerID } : {}),
    ...(node.spec?.podCIDR ? { podSubnet: node.spec.podCIDR } : {}),
    ...(node.metadata?.annotations?.['flannel.alpha.coreos.com/backend-data'] ? { hasFlannelTunnel: true } : {}),
    ...(node.metadata?.creationTimestamp ? { createdMs: new Date(node.metadata.creationTimestamp).getTime() } : {}),
    labels,
    taints: (node.spec?.taints ?? []).map(({ key, value, effect }) => ({
      key,
      effect,
      ...(value === undefined ? {} : { value }),
    })),
    ...(ready?.status === 'True' ? {} : { reason: ready?.message ?? 'the kubelet has not reported yet' }),
    ...(ready?.status === 'True' || Number.isNaN(lastReadyMs) ? {} : { lastReadyMs }),
    ...(pressures.length === 0 ? {} : { pressures }),
  };
}
