// Which addresses of the API are old, and which of the cluster's own components still use one. Pure.

import { type ApiUser, addressOfUrl } from '../../cluster/addons/api-users.ts';
import { parseClusterConfiguration } from '../../cluster/observe/cluster-configuration.ts';
import type { Observed } from '../../cluster/observed.ts';
import { isJoining } from '../../cluster/view/kubeadm-joins.ts';
import { hostPort } from '../../core/network/host-port.ts';
import { findByName, memoizeByObject } from '../../core/per-object.ts';
import type { MachineFacts } from '../../node/facts/facts.ts';
import { apiPortOf, flagOf } from '../../node/facts/layout.ts';
import { NODE_BALANCER } from '../../spec/network/node-api.ts';
import { isOurs } from '../../spec/owners.ts';
import { splitEndpoint } from '../../spec/syntax.ts';
import { type ClusterSpec, controlPlanes, type MachineSpec } from '../../spec/types.ts';

/** controlPlaneEndpoint of kubeadm-config, as host:port. It is changed last, so it names the endpoint being left. */
export const recordedEndpoint: (observed: Observed) => string | undefined = memoizeByObject(({ kube, machines }) => {
  const { controlPlaneEndpoint } = parseClusterConfiguration(kube?.clusterConfiguration);
  if (!controlPlaneEndpoint) return undefined;
  const server = Object.values(machines).find(({ facts }) => facts?.layout.apiServer !== undefined);
  const { host, port = apiPortOf(server?.facts?.layout) } = splitEndpoint(controlPlaneEndpoint.toLowerCase());
  return hostPort(host, port);
});

export function isCurrent({ endpoint }: ClusterSpec, address: string | undefined): boolean {
  return (
    address === endpoint.authority ||
    (endpoint.name !== undefined && address === hostPort(endpoint.name, endpoint.port))
  );
}

export interface SeenMachine {
  readonly machine: MachineSpec;
  readonly facts: MachineFacts;
}

/** The machines that responded. */
export function seenMachines(observed: Observed, machines: readonly MachineSpec[]): SeenMachine[] {
  return machines.flatMap((machine) => {
    const facts = observed.machines[machine.name]?.facts;
    return facts === undefined ? [] : [{ machine, facts }];
  });
}

/** A join that is unfinished may still be undone, although its Node exists. */
export function isJoined({ kube, machines }: Observed, { name }: MachineSpec): boolean {
  return findByName(kube?.nodes, name) !== undefined && !isJoining(machines[name]?.facts);
}

/** Load balancers also send clients to the control planes that are leaving. */
export function allControlPlanes(spec: ClusterSpec, { leaving }: Observed): readonly MachineSpec[] {
  return [...controlPlanes(spec), ...leaving.filter(({ role }) => role === 'control-plane')];
}

/** The ways to write the address of a control plane's own API server. The first is the usual one. */
export function apiServerAddresses(observed: Observed, { name, address }: MachineSpec): readonly string[] {
  const facts = observed.machines[name]?.facts;
  const hosts = [address, name, facts?.hostname, facts?.layout.apiServer?.advertiseAddress];
  return [...new Set(hosts.flatMap((host) => (host ? [hostPort(host, apiPortOf(facts?.layout))] : [])))];
}

/** Addresses that clients should leave. An unknown one, such as a local proxy, is the owner's choice. */
export function oldAddresses(spec: ClusterSpec, observed: Observed): readonly string[] {
  if (spec.endpoint.isDirect) return [];
  const all = [
    ...(spec.previousEndpoints ?? []).map(({ authority }) => authority),
    recordedEndpoint(observed) ?? [],
    ...allControlPlanes(spec, observed).flatMap((machine) => apiServerAddresses(observed, machine)),
  ];
  return [...new Set(all.flat())].filter((address) => !isCurrent(spec, address));
}

/** True for the node-local address in a cluster that has switched it off. In an adopted cluster it is the owner's. */
export function isNodeBalancerEnding(spec: ClusterSpec, address: string): boolean {
  return address === NODE_BALANCER.authority && !spec.loadBalancer.nodeLocal && isOurs(spec, 'kubelet');
}

/** Where quorate's load balancer is configured to listen on any machine. */
export function servedNow({ machines }: Observed): readonly string[] {
  return [...new Set(Object.values(machines).flatMap(({ facts }) => facts?.endpoint?.served ?? []))];
}

/** True if cluster.yaml calls the load balancer that quorate wrote the owner's, as after a release. */
export function isBalancerHandedOver(spec: ClusterSpec, observed: Observed): boolean {
  return !isOurs(spec, 'balancer') && servedNow(observed).some((address) => isCurrent(spec, address));
}

export type KubeconfigReader = 'kubelet' | 'kube-scheduler' | 'kube-controller-manager';

export interface Kubeconfig {
  readonly path: string;
  readonly url: string;
  /** Absent for an administrator's. */
  readonly reader?: KubeconfigReader;
  /** The URL that it had, until its reader is known to work with the new one. */
  readonly movingFrom?: string;
}

export function kubeconfigsOf({ layout, endpoint }: MachineFacts): readonly Kubeconfig[] {
  const of = (
    path: string | undefined,
    reader?: KubeconfigReader,
    url = endpoint?.servers[path ?? ''],
  ): Kubeconfig[] =>
    path === undefined || url === undefined
      ? []
      : [{ path, url, reader, movingFrom: reader && endpoint?.pending[reader] }];
  return [
    ...of(layout.node?.kubeconfig, 'kubelet', layout.node?.server),
    ...(['kube-scheduler', 'kube-controller-manager'] as const).flatMap((name) =>
      of(flagOf(layout.components[name], 'kubeconfig'), name),
    ),
    ...layout.adminKubeconfigs.flatMap((path) => of(path)),
  ];
}

/** A client without which the cluster does not work. */
export interface CoreClient {
  readonly address: string;
  readonly name: string;
  readonly machine?: string;
  /** What the owner has to do. Absent if `quorate up` moves the client. */
  readonly fix?: string;
}

/** A client that is being moved counts at both addresses. */
export function coreClients(spec: ClusterSpec, observed: Observed): readonly CoreClient[] {
  const files = seenMachines(observed, spec.machines).flatMap(({ machine, facts }) =>
    kubeconfigsOf(facts).flatMap(({ path, url, reader, movingFrom }) => {
      const addresses = [url, movingFrom].flatMap((one) => addressOfUrl(one) ?? []);
      const own = reader === undefined ? [] : apiServerAddresses(observed, machine);
      const about = { name: `${reader ?? path} on ${machine.name}`, machine: machine.name };
      return addresses.filter((address) => !own.includes(address)).map((address) => ({ address, ...about }));
    }),
  );
  const objects = (observed.kube?.apiUsers ?? []).flatMap((user) =>
    [user.address, user.moving?.from ?? []]
      .flat()
      .map((address) => ({ address, name: nameOf(user), fix: fixOf(spec, user) })),
  );
  const recorded = recordedEndpoint(observed);
  return [
    ...files,
    ...objects,
    ...(recorded ? [{ address: recorded, name: 'ConfigMap kube-system/kubeadm-config' }] : []),
  ];
}

export function nameOf({ kind, namespace, name }: Pick<ApiUser, 'kind' | 'namespace' | 'name'>): string {
  return `${kind} ${namespace}/${name}`;
}

export function fixOf({ endpoint: { host, port } }: ClusterSpec, { name, manager }: ApiUser): string | undefined {
  if (manager === undefined) return undefined;
  const isHelm = manager.startsWith('Helm');
  if (isHelm && name.startsWith('cilium')) return `set k8sServiceHost=${host},k8sServicePort=${port} in ${manager}`;
  if (isHelm && name === 'kubernetes-services-endpoint')
    return `set kubernetesServiceEndpoint.host=${host},kubernetesServiceEndpoint.port=${port} in ${manager}`;
  return `change it to ${hostPort(host, port)} in ${manager}`;
}

/** `a, b, c and 4 more` */
export function someOf(names: readonly string[], most = 5): string {
  const all = [...new Set(names)];
  return all.slice(0, most).join(', ') + (all.length > most ? ` and ${all.length - most} more` : '');
}
