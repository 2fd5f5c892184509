// Connections between machines: which ones to try, and which were answered.

import type { ConnectionProbe } from '../../cluster/connections/probe.ts';
import { type Connection, hasOtherEtcdPort, requiredConnections } from '../../cluster/connections/required.ts';
import type { InspectionRequest } from '../../cluster/machines/inspect-host.ts';
import { withPreviousNetwork } from '../../cluster/network/former-network.ts';
import { hostPort } from '../../core/network/host-port.ts';
import { memoizeByObject } from '../../core/per-object.ts';
import { addonPorts } from '../../node/addons/catalogue.ts';
import { podNetworkOf } from '../../node/addons/cni.ts';
import { kernelModules } from '../../node/host/kernel-settings.ts';
import { differsIn } from '../../spec/local-differences.ts';
import {
  CONTROLLER_MANAGER_PORT,
  ETCD_CLIENT_PORT,
  ETCD_METRICS_PORT,
  ETCD_PEER_PORT,
  HAPROXY_METRICS_PORT,
  KUBE_PROXY_HEALTH_PORT,
  KUBE_PROXY_METRICS_PORT,
  KUBELET_HEALTH_PORT,
  KUBELET_PORT,
  NODE_BALANCER_PORT,
  NODE_EXPORTER_PORT,
  SCHEDULER_PORT,
  SECOND_VXLAN_PORT,
  TRANSFER_PORT,
} from '../../spec/network/ports.ts';
import { apiServerPortOf, isOurs } from '../../spec/owners.ts';
import { type ClusterSpec, etcdMachines, isNode, loadBalancers, type MachineSpec } from '../../spec/types.ts';
import { growthOf } from './growth.ts';
import { egressTargets } from './outside.ts';
import { type MachineCheckInput, type ReachableMachine, reachableMachines } from './types.ts';

/** Limit per machine, which can open only a few hundred files. */
const MAX_TARGETS = 200;

/** Only the cluster knows which of its two ports Cilium uses, so machines are asked for both. */
function udpPorts(spec: ClusterSpec): readonly string[] {
  const second = spec.networking.cni === 'cilium' ? [SECOND_VXLAN_PORT] : [];
  return [...new Set([...podNetworkOf(spec).tunnelPorts(spec), ...second, ...addonPorts(spec, 'udp')])].map(
    (port) => `${port}/udp`,
  );
}

function usedUdpPorts({ spec, observed }: MachineCheckInput): readonly number[] {
  const found = withPreviousNetwork(spec, observed);
  return [...podNetworkOf(found).tunnelPorts(found), ...addonPorts(spec, 'udp')];
}

/** False for the tunnel port that this cluster does not use. */
export function isPortUsed(input: MachineCheckInput, port: string): boolean {
  return !port.endsWith('/udp') || usedUdpPorts(input).includes(Number.parseInt(port, 10));
}

/** Ports of the cluster on a machine: `6443/tcp`. */
function neededPorts(spec: ClusterSpec, machine: MachineSpec): readonly string[] {
  const has = (machines: readonly MachineSpec[]) => machines.some(({ name }) => name === machine.name);
  const isPlane = machine.role === 'control-plane';
  const isBalancer = has(loadBalancers(spec));
  const tcp = [
    ...(isNode(machine) ? [KUBELET_PORT, KUBELET_HEALTH_PORT, KUBE_PROXY_METRICS_PORT, KUBE_PROXY_HEALTH_PORT] : []),
    ...(isNode(machine) ? (podNetworkOf(spec).loopbackPorts ?? []) : []),
    ...(isNode(machine) ? (podNetworkOf(spec).internalPorts?.(spec) ?? []) : []),
    ...(isNode(machine) ? addonPorts(spec, 'tcp') : []),
    ...(isNode(machine) && spec.loadBalancer.nodeLocal ? [NODE_BALANCER_PORT] : []),
    ...(isPlane ? [apiServerPortOf(spec), CONTROLLER_MANAGER_PORT, SCHEDULER_PORT] : []),
    ...(has(etcdMachines(spec)) ? [ETCD_CLIENT_PORT, ETCD_PEER_PORT, ETCD_METRICS_PORT] : []),
    ...(isBalancer ? [spec.endpoint.port] : []),
    ...(spec.monitoring.enabled ? [NODE_EXPORTER_PORT, ...(isBalancer ? [HAPROXY_METRICS_PORT] : [])] : []),
    ...(differsIn('software', machine) ? [] : [TRANSFER_PORT]),
  ];
  return [...new Set(tcp)].map((port) => `${port}/tcp`).concat(isNode(machine) ? udpPorts(spec) : []);
}

/** What to inspect on each machine, by machine name. The checks later ignore irrelevant results. */
export function inspectionRequests(
  spec: ClusterSpec,
  { onlyNew, diskMs }: Pick<InspectionRequest, 'onlyNew' | 'diskMs'>,
): Readonly<Record<string, InspectionRequest>> {
  const carriers = etcdMachines(spec).map(({ name }) => name);
  return Object.fromEntries(
    spec.machines.map((machine) => {
      const request: InspectionRequest = {
        onlyNew,
        ports: neededPorts(spec, machine),
        targets: [
          ...inspectedConnections(spec, machine).map(targetOf),
          ...egressTargets(spec, machine).map(({ target }) => target),
        ],
        diskMs: carriers.includes(machine.name) && !differsIn('checks', machine) ? diskMs : 0,
        modules: kernelModules(spec, machine),
        bpf: spec.networking.cni === 'cilium' && isNode(machine),
      };
      return [machine.name, request];
    }),
  );
}

const targetOf = ({ to, port = 0 }: Connection): string => hostPort(to.address, port);

/** What an inspection dials. A firewall may admit the endpoint's port only at the virtual IP. */
function inspectedConnections(spec: ClusterSpec, from: MachineSpec): readonly Connection[] {
  const between = requiredConnections(spec);
  const all = spec.machines.flatMap((to) => between(from, to));
  return all.filter(({ protocol, kind }) => protocol === 'tcp' && kind !== 'endpoint').slice(0, MAX_TARGETS);
}

/** requiredConnections with the ports that the cluster really uses. */
export const connectionsOf: (input: MachineCheckInput) => ReturnType<typeof requiredConnections> = memoizeByObject(
  (input) => {
    const { spec } = input;
    const isRouted = spec.networking.cilium?.routing === 'native';
    const own = isRouted ? addonPorts(spec, 'udp') : usedUdpPorts(input);
    const udp = isOurs(spec, 'pod-network') ? own : reachableMachines(input).flatMap(ownersTunnelPorts);
    const between = requiredConnections(spec, [...new Set(udp)]);
    return (from, to) => between(from, to).filter((one) => !hasOtherEtcdPort(input.observed, one));
  },
);

/** A tunnel may use another network than the machine's address. */
function ownersTunnelPorts({ machine, inspection, isNew }: ReachableMachine): readonly number[] {
  const tunnels = (!isNew && inspection?.tunnels) || [];
  return tunnels.flatMap(({ port, address }) => (address === '' || address === machine.address ? port : []));
}

/** `machine-address` reports an address that no interface has. */
export function hasItsAddress({ facts }: ReachableMachine): boolean {
  return facts.interface !== '' || facts.addresses.length === 0;
}

/** The connections that were tried, by target machine. */
export function attemptsByMachine(input: MachineCheckInput): ReadonlyMap<string, readonly ConnectionProbe[]> {
  const seen = reachableMachines(input);
  const { isAdded, isMasked } = growthOf(input);
  const attempts = new Map(seen.filter(hasItsAddress).map(({ machine }) => [machine.name, [] as ConnectionProbe[]]));
  for (const probe of input.probes ?? []) attempts.get(probe.to.name)?.push(probe);
  for (const { machine, inspection } of seen) {
    if (inspection === undefined) continue;
    for (const one of inspectedConnections(input.spec, machine)) {
      if (isMasked(one) || (input.probes && isAdded(one)) || hasOtherEtcdPort(input.observed, one)) continue;
      // A refused connection is fine: the port is reachable, but nothing listens yet.
      const isOpen = [undefined, 'refused'].includes(inspection.connectFailures[targetOf(one)]);
      attempts.get(one.to.name)?.push({ ...one, state: isOpen ? 'open' : 'blocked' });
    }
  }
  return attempts;
}
