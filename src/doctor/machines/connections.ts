// Connections between machines: which ones to try, and which were answered.
import { withPreviousNetwork } from '../../cluster/observe/former-network.ts';
import type { InspectionRequest } from '../../cluster/observe/inspect-host.ts';
import { hostPort } from '../../core/host-port.ts';
import { addonPorts } from '../../node/addons/catalogue.ts';
import { podNetworkOf } from '../../node/cni.ts';
import { kernelModules } from '../../node/kernel-settings.ts';
import { differsIn } from '../../spec/local-differences.ts';
import {
  API_SERVER_PORT,
  CONTROLLER_MANAGER_PORT,
  ETCD_CLIENT_PORT,
  ETCD_METRICS_PORT,
  ETCD_PEER_PORT,
  HAPROXY_METRICS_PORT,
  KUBE_PROXY_HEALTH_PORT,
  KUBE_PROXY_METRICS_PORT,
  KUBELET_PORT,
  NODE_BALANCER_PORT,
  NODE_EXPORTER_PORT,
  SCHEDULER_PORT,
  SECOND_VXLAN_PORT,
} from '../../spec/ports.ts';
import { type ClusterSpec, etcdMachines, isNode, loadBalancers, type MachineSpec } from '../../spec/types.ts';
import { egressTargets } from './outside.ts';
import { type MachineCheckInput, reachableMachines } from './types.ts';

/** Limit per machine, which can open only a few hundred files. */
const MAX_TARGETS = 200;

/** Only the cluster knows which of its two ports Cilium uses, so machines are asked for both. */
function udpPorts(spec: ClusterSpec): readonly string[] {
  const second = spec.networking.cni === 'cilium' ? [SECOND_VXLAN_PORT] : [];
  return [...new Set([...podNetworkOf(spec).tunnelPorts(spec), ...second, ...addonPorts(spec, 'udp')])].map(
    (port) => `${port}/udp`,
  );
}

export function usedUdpPorts({ spec, observed }: MachineCheckInput): readonly number[] {
  const found = withPreviousNetwork(spec, observed);
  return [...podNetworkOf(found).tunnelPorts(found), ...addonPorts(spec, 'udp')];
}

/** False for the tunnel port that this cluster does not use. */
export function isPortUsed(question: MachineCheckInput, port: string): boolean {
  return !port.endsWith('/udp') || usedUdpPorts(question).includes(Number.parseInt(port, 10));
}

/** Ports of the cluster on a machine: `6443/tcp`. */
function neededPorts(spec: ClusterSpec, machine: MachineSpec): readonly string[] {
  const has = (machines: readonly MachineSpec[]) => machines.some(({ name }) => name === machine.name);
  const isPlane = machine.role === 'control-plane';
  const isBalancer = has(loadBalancers(spec));
  const tcp = [
    ...(isNode(machine) ? [KUBELET_PORT, KUBE_PROXY_METRICS_PORT, KUBE_PROXY_HEALTH_PORT] : []),
    ...(isNode(machine) ? (podNetworkOf(spec).internalPorts?.(spec) ?? []) : []),
    ...(isNode(machine) ? addonPorts(spec, 'tcp') : []),
    ...(isNode(machine) && spec.loadBalancer.nodeLocal ? [NODE_BALANCER_PORT] : []),
    ...(isPlane ? [API_SERVER_PORT, CONTROLLER_MANAGER_PORT, SCHEDULER_PORT] : []),
    ...(has(etcdMachines(spec)) ? [ETCD_CLIENT_PORT, ETCD_PEER_PORT, ETCD_METRICS_PORT] : []),
    ...(isBalancer ? [spec.endpoint.port] : []),
    ...(spec.monitoring.enabled ? [NODE_EXPORTER_PORT, ...(isBalancer ? [HAPROXY_METRICS_PORT] : [])] : []),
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
        targets: [...targetsOf(spec, machine), ...egressTargets(spec, machine)].map(({ target }) => target),
        diskMs: carriers.includes(machine.name) && !differsIn('checks', machine) ? diskMs : 0,
        modules: kernelModules(spec, machine),
        bpf: spec.networking.cni === 'cilium' && isNode(machine),
      };
      return [machine.name, request];
    }),
  );
}

interface Target {
  readonly to: string;
  readonly port: number;
  /** `192.0.2.12:6443` */
  readonly target: string;
}

function targetsOf(spec: ClusterSpec, from: MachineSpec): readonly Target[] {
  const targets = spec.machines.flatMap((to) =>
    to.name === from.name
      ? []
      : portsBetween(spec, from, to).map((port) => ({ to: to.name, port, target: hostPort(to.address, port) })),
  );
  return targets.slice(0, MAX_TARGETS);
}

/** Connections to one machine. */
interface Attempts {
  readonly tried: number;
  /** Connections that got no response, not even a refusal. */
  readonly unanswered: readonly { readonly from: string; readonly port: number }[];
}

/** Connection attempts by target machine. */
export function attemptsByMachine(question: MachineCheckInput): ReadonlyMap<string, Attempts> {
  const seen = new Map(reachableMachines(question).map((each) => [each.machine.name, each]));
  const attempts = new Map<string, Attempts>();
  for (const { machine, inspection, isNew } of seen.values()) {
    if (inspection === undefined) continue;
    for (const { to, port, target } of targetsOf(question.spec, machine)) {
      const peer = seen.get(to);
      // `machine-address` reports an address that no interface has.
      if (peer === undefined || (peer.facts.interface === '' && peer.facts.addresses.length > 0)) continue;
      // Joined machines accept connections from a new machine only on the API port.
      if (isNew && !peer.isNew && port !== API_SERVER_PORT) continue;
      const { tried, unanswered } = attempts.get(to) ?? { tried: 0, unanswered: [] };
      // A refused connection is fine: the port is reachable, but nothing listens yet.
      const isUnresponsive = ![undefined, 'refused'].includes(inspection.connectFailures[target]);
      attempts.set(to, {
        tried: tried + 1,
        unanswered: isUnresponsive ? [...unanswered, { from: machine.name, port }] : unanswered,
      });
    }
  }
  return attempts;
}

/** TCP ports of kubernetes.io, "Ports and Protocols". */
export function portsBetween(spec: ClusterSpec, from: MachineSpec, to: MachineSpec): readonly number[] {
  const isMember = (machine: MachineSpec) => etcdMachines(spec).some(({ name }) => name === machine.name);
  const needsEtcd = isMember(from) || from.role === 'control-plane';
  return [
    ...(to.role === 'control-plane' ? [API_SERVER_PORT] : []),
    ...(isMember(to) && needsEtcd ? [ETCD_CLIENT_PORT] : []),
    ...(isMember(to) && isMember(from) ? [ETCD_PEER_PORT] : []),
    ...(isNode(to) && from.role === 'control-plane' ? [KUBELET_PORT] : []),
  ];
}
