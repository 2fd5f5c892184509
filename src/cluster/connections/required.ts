// The connections between machines that the cluster of cluster.yaml needs once it is complete. Pure.

import { ETCD_CLIENT_PORT, ETCD_PEER_PORT, KUBELET_PORT } from '../../spec/network/ports.ts';
import { apiServerPortOf } from '../../spec/owners.ts';
import { type ClusterSpec, isNode, loadBalancers, type MachineSpec } from '../../spec/types.ts';
import type { Observation } from '../observed.ts';
import { runsEtcd } from '../view/view.ts';

export interface Connection {
  /** endpoint: to a load balancer. nodes: the pod network and add-ons. */
  readonly kind: 'api' | 'etcd' | 'kubelet' | 'endpoint' | 'nodes' | 'vrrp';
  readonly from: MachineSpec;
  readonly to: MachineSpec;
  readonly protocol: 'tcp' | 'udp' | 'vrrp';
  readonly port?: number;
}

/** kubernetes.io, "Ports and Protocols", and the load balancers. `udpPorts`: those between all nodes. */
export function requiredConnections(
  spec: ClusterSpec,
  udpPorts: readonly number[] = [],
): (from: MachineSpec, to: MachineSpec) => readonly Connection[] {
  const balancers = new Set(loadBalancers(spec).map(({ name }) => name));
  return (from, to) => {
    const all: Connection[] = [];
    if (from.name === to.name) return all;
    const add = (kind: Connection['kind'], protocol: Connection['protocol'], port?: number) =>
      all.push({ kind, from, to, protocol, port });
    const [isPlane, isMember] = [from.role === 'control-plane', runsEtcd(spec, from)];
    if (to.role === 'control-plane' && from.role !== 'etcd') add('api', 'tcp', apiServerPortOf(spec));
    if (runsEtcd(spec, to) && (isMember || isPlane)) add('etcd', 'tcp', ETCD_CLIENT_PORT);
    if (runsEtcd(spec, to) && isMember) add('etcd', 'tcp', ETCD_PEER_PORT);
    if (isNode(to) && isPlane) add('kubelet', 'tcp', KUBELET_PORT);
    if (isNode(to) && isNode(from)) for (const port of udpPorts) add('nodes', 'udp', port);
    if (balancers.has(to.name) && balancers.has(from.name)) add('vrrp', 'vrrp');
    if (balancers.has(to.name) && isNode(from)) add('endpoint', 'tcp', spec.endpoint.port);
    return all;
  };
}

/** `2380/tcp`, or `VRRP`. */
export function portName({ protocol, port }: Pick<Connection, 'protocol' | 'port'>): string {
  return port === undefined ? 'VRRP' : `${port}/${protocol}`;
}

/** An adopted member may listen elsewhere. */
export function hasOtherEtcdPort(observed: Pick<Observation, 'machines'>, { kind, to, port }: Connection): boolean {
  const member = kind === 'etcd' ? observed.machines[to.name]?.facts?.layout.member : undefined;
  const urls = (port === ETCD_PEER_PORT ? member?.peerUrls : member?.clientUrls) ?? [];
  return urls.length > 0 && !urls.some((url) => url.endsWith(`:${port}`));
}
