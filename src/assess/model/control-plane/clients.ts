// The addresses at which kubelets, kube-proxy and other pods reach the API, and the machines behind those addresses.
import type { Impact, ObjectName } from '../../findings.ts';
import { type Cluster, type Group, keyOf, memo, type Node, type Workload } from '../cluster.ts';
import { append } from '../maps.ts';
import { labelOf } from '../scheduler/selectors.ts';
import {
  addressesOf,
  apiAddresses,
  canonical,
  configMap,
  isLoopback,
  KUBEADM_CONFIG,
  layoutOf,
  nodeAt,
  staticName,
  staticPods,
} from './layout.ts';

/** What is behind an address. */
export type Target =
  | { readonly kind: 'local' | 'unseen' }
  | { readonly kind: 'machines' | 'virtual-ip'; readonly nodes: readonly Node[] }
  /** One of several API servers, on a machine that is not a node. */
  | { readonly kind: 'outside' };

export interface Client {
  readonly kind: 'kubelets' | 'kube-proxy' | 'pod-network' | 'pods';
  readonly subject: ObjectName;
  readonly workload?: Workload;
  readonly host: string;
  readonly target: Target;
  /** The file, ConfigMap or variable that holds the address. */
  readonly source: string;
}

export const ENDPOINT: ObjectName = { kind: 'Cluster', name: 'Endpoint' };
const POD_NETWORK =
  /^(rke2-)?(cilium|calico-node|canal|(kube-)?flannel(-ds.*)?|weave-net|kube-router|antrea-agent|kube-ovn-cni|ovnkube-node|aws-node|anetd|azure-cns|kindnet)$/;
const VIRTUAL_IP = /^(kube-vip|keepalived)(-ds)?$/;

export function isPodNetwork({ controller, name }: Workload): boolean {
  return controller === 'daemon' && POD_NETWORK.test(name.name);
}

export function isKubeProxy({ controller, name }: Workload): boolean {
  return controller === 'daemon' && name.name === 'kube-proxy';
}

export function isDns({ spec }: Group): boolean {
  return spec.namespace === 'kube-system' && /^(kube-dns|coredns)$/.test(labelOf(spec.labels, 'k8s-app') ?? '');
}

export function roleOf(client: Client): Pick<Impact, 'role'> {
  return client.kind === 'pods' ? {} : { role: client.kind === 'kubelets' ? 'api' : 'pod-network' };
}

const virtualIpHolders = memo((cluster: Cluster): Node[] => {
  const daemons = cluster.groups.filter(
    ({ workload }) => workload.controller === 'daemon' && VIRTUAL_IP.test(workload.name.name),
  );
  const pods = [
    ...staticPods(cluster).filter((pod) => VIRTUAL_IP.test(staticName(pod))),
    ...daemons.flatMap(({ pods }) => pods),
  ];
  // On workers, kube-vip announces the addresses of Services.
  return pods.flatMap(({ node, serving }) => (node && serving && layoutOf(cluster).nodes.has(node) ? [node] : []));
});

export function targetOf(cluster: Cluster, host: string): Target {
  if (isLoopback(host)) return { kind: 'local' };
  const { endpoint } = cluster.recording.evidence ?? {};
  if (endpoint?.nodes?.length && canonical(endpoint.host) === canonical(host)) {
    const nodes = endpoint.nodes.flatMap((name) => cluster.nodes.get(name) ?? []);
    // No simulated failure affects a load balancer that is not a node.
    return nodes.length < endpoint.nodes.length ? { kind: 'local' } : { kind: 'virtual-ip', nodes };
  }
  const addresses = nodeAt(cluster, host) ? [canonical(host)] : addressesOf(cluster, host);
  const holders = virtualIpHolders(cluster);
  const owners = addresses.map((address) => {
    const node = nodeAt(cluster, address);
    // Some cloud providers list a virtual IP among the addresses of the node that holds it.
    const mayFloat = node !== undefined && holders.includes(node) && !isOwnAddress(cluster, node, address);
    return mayFloat ? undefined : node;
  });
  if (owners.every((node) => node !== undefined)) return { kind: 'machines', nodes: [...new Set(owners)] };
  if (holders.length > 0) return { kind: 'virtual-ip', nodes: holders };
  const { distribution, instances } = layoutOf(cluster);
  const isServer = addresses.length === 1 && apiAddresses(cluster).includes(addresses[0] ?? '');
  const areSeveral =
    distribution !== 'managed' && instances['kube-apiserver'].length > 1 && apiAddresses(cluster).length > 1;
  return { kind: isServer && areSeveral ? 'outside' : 'unseen' };
}

function isOwnAddress(cluster: Cluster, { name, recorded }: Node, address: string): boolean {
  return (
    [name, recorded.addresses[0] ?? ''].map(canonical).includes(address) || apiAddresses(cluster).includes(address)
  );
}

/** Whether kubelets reach the API through a node-local load balancer. */
export function balancesLocally(cluster: Cluster): boolean {
  const isProxy = (name: string) => /^(nginx-proxy|haproxy|nllb)$/.test(name);
  const { distribution, nodes } = layoutOf(cluster);
  const proxies = staticPods(cluster).filter((pod) => isProxy(staticName(pod)) && pod.node && !nodes.has(pod.node));
  const network = cluster.groups.filter(({ workload }) => isPodNetwork(workload)).map(({ spec }) => spec);
  const hosts = [configMap(cluster, 'kube-system/kube-proxy'), ...network].map((one) => one?.apiHost ?? '');
  // On a node that was joined by hand, quorate forwards the loopback address to the endpoint.
  if (cluster.groups.some(({ workload }) => keyOf(workload.name) === 'kube-system/api-forwarder')) return false;
  return ['k3s', 'rke2', 'talos'].includes(distribution) || proxies.length > 0 || hosts.some(isLoopback);
}

function kubeletHosts(cluster: Cluster): { host: string; source: string }[] {
  const { kubeletApiHosts, endpoint } = cluster.recording.evidence ?? {};
  if (kubeletApiHosts !== undefined) {
    const users = new Map<string, string[]>();
    for (const [name, host] of Object.entries(kubeletApiHosts))
      if (nodeAt(cluster, host)?.name !== name) append(users, host, name);
    return [...users].map(([host, names]) => ({
      host,
      source: `kubelet.conf on ${names[0]}${names.length > 1 ? ` and ${names.length - 1} more` : ''}`,
    }));
  }
  if (balancesLocally(cluster)) return [];
  if (endpoint !== undefined) return [{ host: endpoint.host, source: 'cluster.yaml' }];
  // `kubeadm join` writes the address in cluster-info into kubelet.conf.
  for (const key of ['kube-public/cluster-info', KUBEADM_CONFIG]) {
    const host = configMap(cluster, key)?.apiHost;
    if (host !== undefined) return [{ host, source: `ConfigMap ${key}` }];
  }
  return [];
}

function hostOf({ cluster, spec, workload }: Group): { host: string; source: string } | undefined {
  if (spec.apiHost !== undefined) return { host: spec.apiHost, source: 'KUBERNETES_SERVICE_HOST' };
  if (!isKubeProxy(workload) && !isPodNetwork(workload)) return undefined;
  const own = isKubeProxy(workload) ? ['kube-proxy'] : workload.name.name === 'cilium' ? ['cilium-config'] : [];
  const calico = /calico|canal/.test(workload.name.name) ? ['kube-system', 'tigera-operator'] : [];
  const keys = [
    ...own.map((name) => `${spec.namespace}/${name}`),
    ...calico.map((name) => `${name}/kubernetes-services-endpoint`),
  ];
  const key = keys.find((one) => configMap(cluster, one)?.apiHost !== undefined);
  const host = key && configMap(cluster, key)?.apiHost;
  return host ? { host, source: `ConfigMap ${key}` } : undefined;
}

export const clientsOf = memo((cluster: Cluster): Client[] => {
  const found: Omit<Client, 'target'>[] = kubeletHosts(cluster).map((one) => ({
    kind: 'kubelets',
    subject: ENDPOINT,
    ...one,
  }));
  const seen = new Set<Workload>();
  for (const group of cluster.groups) {
    const { workload } = group;
    const address = workload.controller === 'static' || seen.has(workload) ? undefined : hostOf(group);
    if (address === undefined) continue;
    seen.add(workload);
    const kind = isKubeProxy(workload) ? 'kube-proxy' : isPodNetwork(workload) ? 'pod-network' : 'pods';
    found.push({ kind, subject: workload.name, workload, ...address });
  }
  return found.map((client) => ({ ...client, target: targetOf(cluster, client.host) }));
});
