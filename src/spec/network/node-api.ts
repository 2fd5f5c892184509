// Where the components of a node reach the API.
import { hostPort } from '../../core/network/host-port.ts';
import type { ClusterSpec, Endpoint, MachineSpec } from '../types.ts';
import { API_SERVER_PORT, NODE_BALANCER_PORT } from './ports.ts';

const LOOPBACK = '127.0.0.1';

export const NODE_BALANCER: Endpoint = {
  host: LOOPBACK,
  port: NODE_BALANCER_PORT,
  authority: hostPort(LOOPBACK, NODE_BALANCER_PORT),
  url: `https://${hostPort(LOOPBACK, NODE_BALANCER_PORT)}`,
};

/** For pods in the host's network that start before the `kubernetes` Service works. */
export function nodeEndpoint({ loadBalancer, endpoint }: ClusterSpec): Endpoint {
  return loadBalancer.nodeLocal ? NODE_BALANCER : endpoint;
}

/** The same, as a container's environment. */
export function nodeEndpointEnv(spec: ClusterSpec): readonly { readonly name: string; readonly value: string }[] {
  const { host, port } = nodeEndpoint(spec);
  return [
    { name: 'KUBERNETES_SERVICE_HOST', value: host },
    { name: 'KUBERNETES_SERVICE_PORT', value: String(port) },
  ];
}

/** The API server on a control plane's own machine. */
export function localApiServerUrl(machine: MachineSpec): string {
  return `https://${hostPort(machine.address, API_SERVER_PORT)}`;
}

/** The server in kubelet.conf. */
export function kubeletServer(
  spec: ClusterSpec,
  machine: MachineSpec,
  isNodeLocal: boolean = spec.loadBalancer.nodeLocal === true,
): string {
  if (isNodeLocal) return NODE_BALANCER.url;
  return machine.role === 'control-plane' ? localApiServerUrl(machine) : spec.endpoint.url;
}
