// Where the control plane runs. Each distribution shows a different part of it.
import { isIP } from 'node:net';
import type { ControlPlane } from '../../findings.ts';
import type { RecordedConfigMap } from '../../recording.ts';
import {
  type Cluster,
  type Group,
  isSeen,
  itemsOf,
  keyOf,
  memo,
  type Node,
  type Pod,
  selectGroups,
} from '../cluster.ts';
import { append } from '../maps.ts';
import { labelOf } from '../scheduler/selectors.ts';

export const COMPONENTS = ['etcd', 'kube-apiserver', 'kube-controller-manager', 'kube-scheduler'] as const;
export type Component = (typeof COMPONENTS)[number];

/** One instance of a control plane component. `node` is undefined if its machine is not a node. */
export interface Instance {
  readonly name: string;
  readonly node: Node | undefined;
  readonly zone: string | undefined;
  readonly healthy: boolean;
  readonly flags?: Readonly<Record<string, string>>;
}

export interface Layout extends Pick<ControlPlane, 'distribution' | 'location'> {
  /** For etcd, only voting members. A list is empty if the component was not seen. */
  readonly instances: Readonly<Record<Component, readonly Instance[]>>;
  /** `single`: k3s with SQLite. `external`: a datastore that is known not to be on the nodes. */
  readonly datastore: 'etcd' | 'single' | 'external' | 'unknown';
  readonly nodes: ReadonlySet<Node>;
}

const ROLE = 'node-role.kubernetes.io/';
const MANAGED_LABEL =
  /^(eks\.amazonaws\.com\/|cloud\.google\.com\/gke-|kubernetes\.azure\.com\/|doks\.digitalocean\.com\/|lke\.linode\.com\/|k8s\.scaleway\.com\/|oke\.oraclecloud\.com\/|ibm-cloud\.kubernetes\.io\/)/;

function hasRole({ labels }: Node, ...roles: readonly string[]): boolean {
  return roles.some((role) => labelOf(labels, ROLE + role) !== undefined);
}

export function configMap({ recording }: Cluster, key: string): RecordedConfigMap | undefined {
  return itemsOf(recording, 'configMaps').find((map) => keyOf(map) === key);
}

export const KUBEADM_CONFIG = 'kube-system/kubeadm-config';

export const staticPods = memo(({ groups }: Cluster): Pod[] =>
  groups.flatMap(({ workload, pods }) => (workload.controller === 'static' ? pods : [])),
);

/** The name of a static pod without the node's name, which the kubelet appends. */
export function staticName({ recorded: { name, node } }: Pod): string {
  return name.endsWith(`-${node}`) ? name.slice(0, -`-${node}`.length) : name;
}

const byAddress = memo(({ nodes }: Cluster) => {
  const owners = new Map<string, Node[]>();
  for (const node of nodes.values())
    for (const address of new Set([node.name, ...node.recorded.addresses].map(canonical)))
      append(owners, address, node);
  return owners;
});

/** IPv6 addresses and host names have several spellings. */
export function canonical(host: string): string {
  const url = `http://[${host}]`;
  return isIP(host) === 6 && URL.canParse(url)
    ? new URL(url).hostname.slice(1, -1)
    : host.toLowerCase().replace(/\.$/, '');
}

export function isLoopback(host: string): boolean {
  return /^(localhost|127\.[\d.]+|::1)$/.test(canonical(host));
}

/** The addresses of a host name, or the host itself. */
export function addressesOf({ recording }: Cluster, host: string): string[] {
  const { resolved = {} } = recording.evidence ?? {};
  return ((Object.hasOwn(resolved, host) && resolved[host]?.length ? resolved[host] : undefined) ?? [host]).map(
    canonical,
  );
}

/** The node with this address or name. Undefined if several nodes report it. */
export function nodeAt(cluster: Cluster, host: string): Node | undefined {
  const owners = byAddress(cluster).get(canonical(host));
  return owners?.length === 1 ? owners[0] : undefined;
}

/** The hosts in a flag such as `--etcd-servers`. */
export function hostsIn(urls = ''): string[] {
  return [...urls.matchAll(/https?:\/\/(?:\[([^\]]+)\]|([^:/,]+))/g)].map(([, six, other]) => six ?? other ?? '');
}

/** The addresses that API servers advertise. */
export const apiAddresses = memo(({ recording }: Cluster): string[] => {
  const slices = itemsOf(recording, 'endpointSlices').filter(
    ({ namespace, service }) => namespace === 'default' && service === 'kubernetes',
  );
  return [...new Set(slices.flatMap(({ endpoints }) => endpoints.map(({ address }) => canonical(address))))];
});

function distributionOf(cluster: Cluster, hasApiPods: boolean): Layout['distribution'] {
  const nodes = [...cluster.nodes.values()];
  const { serverVersion = '' } = cluster.recording;
  const versions = [serverVersion, ...new Set(nodes.map(({ recorded }) => recorded.kubeletVersion))].join(' ');
  const built = (['rke2', 'k3s', 'k0s'] as const).find((name) => versions.includes(`+${name}`));
  if (built !== undefined) return built;
  if (nodes.some(({ recorded }) => recorded.osImage?.startsWith('Talos'))) return 'talos';
  if (!hasApiPods) {
    const system = isSeen(cluster.recording, 'nodes')
      ? []
      : selectGroups(cluster, 'kube-system', []).map(({ spec }) => spec);
    const isLabelled = [...nodes, ...system].some(({ labels }) =>
      Object.keys(labels).some((key) => MANAGED_LABEL.test(key)),
    );
    if (isLabelled || /-(eks|eksbuild|gke)[-.]/.test(`${versions} ${system.map(({ images }) => images)}`))
      return 'managed';
  }
  const isBalancer = ({ spec }: Group) => /^kube-(nginx|haproxy)$/.test(labelOf(spec.labels, 'k8s-app') ?? '');
  if (cluster.groups.some(isBalancer)) return 'kubespray';
  const hasOurRoles = ({ labels }: Node) =>
    ['control-plane', 'master', 'etcd'].every((role) => labelOf(labels, ROLE + role) === 'true');
  if (hasApiPods && nodes.some(hasOurRoles)) return 'quorate';
  const isKubeadm = configMap(cluster, KUBEADM_CONFIG) !== undefined;
  return isKubeadm || staticPods(cluster).some(({ recorded }) => labelOf(recorded.labels, 'tier') === 'control-plane')
    ? 'kubeadm'
    : 'unknown';
}

function onNode(node: Node): Instance {
  return { name: node.name, node, zone: node.zone, healthy: node.ready };
}

function atHost(cluster: Cluster, host: string): Instance {
  const node = nodeAt(cluster, host) ?? nodeAt(cluster, addressesOf(cluster, host)[0] ?? host);
  return node ? onNode(node) : { name: host, node: undefined, zone: undefined, healthy: true };
}

function podsOf(cluster: Cluster, component: Component): Instance[] {
  return staticPods(cluster)
    .flatMap((pod) => {
      const { node, recorded, serving } = pod;
      const isIt = staticName(pod) === component || labelOf(recorded.labels, 'component') === component;
      // A kubelet that reports a fault, such as a missing pod network, still knows the state of its pods.
      const healthy = serving || (recorded.ready && node?.recorded.reason !== undefined);
      return isIt && node ? [{ ...onNode(node), healthy, ...(recorded.flags && { flags: recorded.flags }) }] : [];
    })
    .sort((a, b) => (a.name < b.name ? -1 : 1));
}

function apiServersOf(cluster: Cluster, distribution: Layout['distribution']): Instance[] {
  const pods = podsOf(cluster, 'kube-apiserver');
  if (pods.length > 0) return pods;
  const labelled = [...cluster.nodes.values()].filter((node) =>
    hasRole(node, 'control-plane', 'controlplane', 'master'),
  );
  const advertised = apiAddresses(cluster).map((address) => atHost(cluster, address));
  const nodes = new Set([...labelled, ...advertised.flatMap(({ node }) => node ?? [])]);
  // Addresses beyond the number of nodes belong to machines without a kubelet, such as k0s controllers.
  const outside = advertised
    .filter(({ node }) => node === undefined)
    .slice(0, distribution === 'k0s' ? undefined : Math.max(0, advertised.length - nodes.size));
  return [...[...nodes].map(onNode), ...outside];
}

function etcdOf(cluster: Cluster, distribution: Layout['distribution'], api: readonly Instance[]): Instance[] {
  const members = cluster.recording.evidence?.etcdMembers;
  if (members?.length) {
    return members
      .filter(({ learner }) => !learner)
      .map(({ name, node: machine = name, zone, healthy }) => {
        const node = cluster.nodes.get(machine);
        return { name: machine, node, zone: node?.zone ?? zone, healthy: healthy ?? node?.ready ?? true };
      });
  }
  const pods = podsOf(cluster, 'etcd');
  if (pods.length > 0) return pods;
  const labelled = [...cluster.nodes.values()].filter((node) => hasRole(node, 'etcd'));
  if (labelled.length > 0) return labelled.map(onNode);
  const named = api.flatMap(({ flags }) => hostsIn(flags?.['etcd-servers']));
  const hosts = [...new Set([...named, ...(configMap(cluster, KUBEADM_CONFIG)?.etcdHosts ?? [])])];
  const remote = hosts.filter((host) => !isLoopback(host)).map((host) => atHost(cluster, host));
  if (remote.length > 0) return [...new Map(remote.map((member) => [member.name, member])).values()];
  // Talos runs etcd as a service of each control plane.
  return distribution === 'talos' ? api.flatMap(({ node }) => (node ? [onNode(node)] : [])) : [];
}

export const layoutOf = memo((cluster: Cluster): Layout => {
  const distribution = distributionOf(cluster, podsOf(cluster, 'kube-apiserver').length > 0);
  const api = distribution === 'managed' ? [] : apiServersOf(cluster, distribution);
  const etcd = distribution === 'managed' ? [] : etcdOf(cluster, distribution, api);
  const nodes = new Set([...api, ...etcd].flatMap(({ node }) => node ?? []));
  const beside = (component: Component) => {
    const pods = podsOf(cluster, component);
    return pods.length > 0 ? pods : api.map(({ flags: _, ...instance }) => instance);
  };
  const instances = {
    etcd,
    'kube-apiserver': api,
    'kube-controller-manager': beside('kube-controller-manager'),
    'kube-scheduler': beside('kube-scheduler'),
  };
  const isVisible = isSeen(cluster.recording, 'nodes') || isSeen(cluster.recording, 'pods', 'kube-system');
  const location = nodes.size > 0 ? 'nodes' : isVisible ? 'outside' : 'unknown';
  // A k3s server without the etcd role uses SQLite if it is alone, and otherwise a database elsewhere.
  const k3s = api.length === 1 ? 'single' : 'external';
  const datastore = etcd.length > 0 ? 'etcd' : distribution === 'k3s' && nodes.size > 0 ? k3s : 'unknown';
  return { distribution, location, instances, datastore, nodes };
});
