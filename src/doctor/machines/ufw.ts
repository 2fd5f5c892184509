// What ufw drops of a cluster's traffic, and the rules that let it pass.

import { type Connection, portName } from '../../cluster/connections/required.ts';
import { memoizeByObject } from '../../core/per-object.ts';
import { FLANNEL_NODES } from '../../node/addons/cni.ts';
import { type Cidr, cidrsOverlap, parseCidr } from '../../spec/network/cidr.ts';
import { KUBELET_PORT } from '../../spec/network/ports.ts';
import { apiServerPortOf, isOurs } from '../../spec/owners.ts';
import { type ClusterSpec, isNode, loadBalancers, type MachineSpec } from '../../spec/types.ts';
import { connectionsOf } from './connections.ts';
import { dropTest, type Match, type Packet } from './filter-rules.ts';
import { growthOf, needsRepair } from './growth.ts';
import {
  type MachineCheck,
  type MachineCheckInput,
  type MachineProblem,
  type ReachableMachine,
  reachableMachines,
  unlessJoined,
} from './types.ts';

/** For connections that exist, and for tunnels. The work grows with machines times peers times rules. */
const MAX_PEERS = 30;

const dropTestOf = memoizeByObject(dropTest);

type Port = Pick<Packet, 'protocol' | 'port'>;
const tcp = (port: number): Port => ({ protocol: 'tcp', port });

/** For a packet with this address, or with any address of this network. */
function within(text: string): (network: Cidr) => Match {
  const own = parseCidr(text.includes('/') ? text : `${text}/32`);
  return (network) => own && cidrsOverlap(own, network) && (network.prefixLength <= own.prefixLength || undefined);
}

const isBalancer = (spec: ClusterSpec, { name }: MachineSpec): boolean =>
  loadBalancers(spec).some((machine) => machine.name === name);

const podSubnets = ({ networking }: ClusterSpec): readonly string[] =>
  [networking.podSubnet, networking.podSubnetV6 ?? ''].filter((subnet) => subnet !== '');

/** The same on every machine. `prepend` also overrides a rule that denies. */
export function ufwCommand(spec: ClusterSpec): string {
  const machines = spec.machines.flatMap(({ address, address6 }) => [address, address6 ?? []].flat());
  return [
    `for from in ${[...podSubnets(spec), ...machines].join(' ')}; do sudo ufw prepend allow from $from; done`,
    ...podSubnets(spec).map((subnet) => `sudo ufw route prepend allow from ${subnet}`),
  ].join('; ');
}

function dropsInput({ ufwRules }: ReachableMachine, { protocol, port }: Port, from: string, to: string): boolean {
  if (ufwRules === undefined) return false;
  return dropTestOf(ufwRules)({ protocol, port, chain: 'INPUT', isFrom: within(from), isTo: within(to) });
}

export function isDroppedByUfw(target: ReachableMachine, one: Connection, address: string = one.to.address): boolean {
  return dropsInput(target, one, one.from.address, address);
}

/** True once ufwCommand has run for the source. */
export function isTrustedByUfw({ ufwRules = [] }: ReachableMachine, { from }: Connection): boolean {
  return ufwRules.includes(`-A ufw-user-input -s ${from.address}/32 -j ACCEPT`);
}

/** Connections of machines and pods that ufw drops. */
export function droppedInput(input: MachineCheckInput, seen: ReachableMachine): MachineProblem | undefined {
  const { spec } = input;
  const { machine, ufwRules } = seen;
  if (ufwRules === undefined) return undefined;
  const { isAdded, stateOf } = growthOf(input);
  const blocked = reachableMachines(input)
    .flatMap((peer, index) =>
      connectionsOf(input)(peer.machine, machine).filter(
        (one) => index < MAX_PEERS || (isAdded(one) && (one.kind !== 'nodes' || !seen.isNew)),
      ),
    )
    .filter((one) => isDroppedByUfw(seen, one, one.kind === 'endpoint' ? spec.endpoint.vip : undefined));
  // The owner's pod network may add rules of its own, or masquerade its pods.
  const hasPods = isOurs(spec, 'host') && isNode(machine);
  const ofPods = [KUBELET_PORT, ...(machine.role === 'control-plane' ? [apiServerPortOf(spec)] : [])]
    .map(tcp)
    .filter((port) => hasPods && dropsInput(seen, port, spec.networking.podSubnet, machine.address));
  const sources = [...new Set(blocked.map(({ from }) => from.name)), ...(ofPods.length > 0 ? ['pods'] : [])];
  if (sources.length === 0) return undefined;
  const ports = new Set([...blocked, ...ofPods].map(portName));
  return {
    machine: machine.name,
    state: seen.isNew && !needsRepair(input) ? 'failed' : stateOf(blocked),
    what: `is unreachable from ${sources.join(', ')}: ufw drops ${[...ports].join(', ')}`,
    fix: { command: ufwCommand(spec) },
  };
}

/** An adopted cluster may keep the pods' range only in its pod network. */
export function ufwForwardingFix(spec: ClusterSpec): MachineProblem['fix'] {
  if (podSubnets(spec).length > 0) return { command: ufwCommand(spec) };
  return "write the pods' range as networking.podSubnet in cluster.yaml; then this prints the rule: quorate doctor";
}

export function droppedForwarding(input: MachineCheckInput, seen: ReachableMachine): MachineProblem | undefined {
  const { spec } = input;
  const { machine, ufwRules } = seen;
  if (ufwRules === undefined) return undefined;
  const pods = within(spec.networking.podSubnet);
  if (!dropTestOf(ufwRules)({ chain: 'FORWARD', protocol: 'tcp', isFrom: pods, isTo: pods })) return undefined;
  return {
    machine: machine.name,
    // Other pod networks may add rules of their own when they start.
    state: FLANNEL_NODES.has(spec, machine) && !needsRepair(input) ? unlessJoined(seen) : 'warning',
    what: 'drops the forwarded packets of pods (ufw)',
    fix: ufwForwardingFix(spec),
  };
}

/** Only a warning: quorate reaches the API over SSH, and the owner decides who else may. */
export const ufwClientsCheck: MachineCheck = {
  id: 'machine-clients',
  title: 'ufw does not lock out all clients',
  find: (input) => {
    const { spec } = input;
    const { podSubnet } = spec.networking;
    const inside = [podSubnet, ...spec.machines.map(({ address }) => `${address}/32`)].flatMap(
      (text) => parseCidr(text) ?? [],
    );
    const isFrom = (network: Cidr): Match =>
      inside.some((own) => cidrsOverlap(own, network) && own.prefixLength <= network.prefixLength) ? false : undefined;
    return reachableMachines(input).flatMap(({ machine, ufwRules }): MachineProblem[] => {
      if (ufwRules === undefined) return [];
      const drops = dropTestOf(ufwRules);
      const warning = (what: string, rule: string): MachineProblem => ({
        machine: machine.name,
        state: 'warning',
        what: `drops all connections from outside the cluster to ${what} (ufw)`,
        fix: { command: `sudo ufw ${rule}` },
      });
      const hasBalancers = loadBalancers(spec).length > 0;
      const serves = hasBalancers ? isBalancer(spec, machine) : machine.role === 'control-plane';
      const port = hasBalancers ? spec.endpoint.port : apiServerPortOf(spec);
      const isTo = within(spec.endpoint.vip ?? machine.address);
      const toPods: Packet = { chain: 'FORWARD', protocol: 'tcp', isFrom, isTo: within(podSubnet) };
      return [
        ...(serves && drops({ ...tcp(port), chain: 'INPUT', isFrom, isTo })
          ? [warning('the API', `allow ${port}/tcp`)]
          : []),
        ...(FLANNEL_NODES.has(spec, machine) && drops(toPods)
          ? [warning('NodePort and LoadBalancer Services', `route allow to ${podSubnet}`)]
          : []),
      ];
    });
  },
};
