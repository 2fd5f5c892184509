// What ufw drops of a cluster's traffic, and the rules that let it pass.
import { memoizeByObject } from '../../core/per-object.ts';
import { FLANNEL_NODES } from '../../node/cni.ts';
import { type Cidr, cidrsOverlap, parseCidr } from '../../spec/cidr.ts';
import { apiServerPortOf, isOurs } from '../../spec/owners.ts';
import { KUBELET_PORT } from '../../spec/ports.ts';
import { type ClusterSpec, isNode, loadBalancers, type MachineSpec } from '../../spec/types.ts';
import { portsBetween, usedUdpPorts } from './connections.ts';
import { dropTest, type Match, type Packet } from './filter-rules.ts';
import {
  type MachineCheck,
  type MachineCheckInput,
  type MachineProblem,
  type ReachableMachine,
  reachableMachines,
  unlessJoined,
} from './types.ts';

/** For each machine, new peers first. The work grows with machines times peers times rules. */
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
  [networking.podSubnet, networking.podSubnetV6 ?? []].flat();

/** The same on every machine. `prepend` also overrides a rule that denies. */
export function ufwCommand(spec: ClusterSpec): string {
  const machines = spec.machines.flatMap(({ address, address6 }) => [address, address6 ?? []].flat());
  return [
    `for from in ${[...podSubnets(spec), ...machines].join(' ')}; do sudo ufw prepend allow from $from; done`,
    ...podSubnets(spec).map((subnet) => `sudo ufw route prepend allow from ${subnet}`),
  ].join('; ');
}

/** Connections of machines and pods that ufw drops. A machine that has joined must admit a new one too. */
export function droppedInput(question: MachineCheckInput, seen: ReachableMachine): MachineProblem | undefined {
  const { spec } = question;
  const { machine, ufwRules } = seen;
  if (ufwRules === undefined) return undefined;
  // The owner of an adopted cluster chose its ports.
  const isBuilt = isOurs(spec, 'host');
  const udp = isBuilt ? usedUdpPorts(question).map((port): Port => ({ protocol: 'udp', port })) : [];
  const balances = isBalancer(spec, machine);
  const portsFrom = (peer: MachineSpec): readonly Port[] => [
    ...(isBuilt ? portsBetween(spec, peer, machine).map(tcp) : []),
    ...(isNode(machine) && isNode(peer) ? udp : []),
    ...(balances && isBalancer(spec, peer) ? [{ protocol: 'vrrp' } as const] : []),
  ];
  const dropped = (from: string, to: string, ports: readonly Port[]) =>
    ports.filter((port) => dropTestOf(ufwRules)({ ...port, chain: 'INPUT', isFrom: within(from), isTo: within(to) }));
  const peers = reachableMachines(question)
    .filter((peer) => peer.machine !== machine)
    .sort((a, b) => Number(b.isNew) - Number(a.isNew))
    .slice(0, MAX_PEERS);
  const fromPods = [KUBELET_PORT, ...(machine.role === 'control-plane' ? [apiServerPortOf(spec)] : [])].map(tcp);
  const { vip = machine.address, port: endpointPort } = spec.endpoint;
  const blocked = [
    ...peers.map(({ machine: peer, isNew }) => ({
      from: peer.name,
      isNew,
      ports: [
        ...dropped(peer.address, machine.address, portsFrom(peer)),
        ...dropped(peer.address, vip, balances && isNode(peer) ? [tcp(endpointPort)] : []),
      ],
    })),
    {
      from: 'pods',
      isNew: false,
      ports: isBuilt && isNode(machine) ? dropped(spec.networking.podSubnet, machine.address, fromPods) : [],
    },
  ].filter(({ ports }) => ports.length > 0);
  if (blocked.length === 0) return undefined;
  const names = blocked.flatMap(({ ports }) =>
    ports.map(({ protocol, port }) => (port ? `${port}/${protocol}` : 'VRRP')),
  );
  return {
    machine: machine.name,
    state: blocked.some(({ isNew }) => isNew) ? 'failed' : unlessJoined(seen),
    what: `is unreachable from ${blocked.map(({ from }) => from).join(', ')}: ufw drops ${[...new Set(names)].join(', ')}`,
    fix: { command: ufwCommand(spec) },
  };
}

export function droppedForwarding(spec: ClusterSpec, seen: ReachableMachine): MachineProblem | undefined {
  const { machine, ufwRules } = seen;
  if (ufwRules === undefined) return undefined;
  const pods = within(spec.networking.podSubnet);
  if (!dropTestOf(ufwRules)({ chain: 'FORWARD', protocol: 'tcp', isFrom: pods, isTo: pods })) return undefined;
  return {
    machine: machine.name,
    // Other pod networks may add rules of their own when they start.
    state: FLANNEL_NODES.has(spec, machine) ? unlessJoined(seen) : 'warning',
    what: 'drops the forwarded packets of pods (ufw)',
    fix: { command: ufwCommand(spec) },
  };
}

/** Only a warning: quorate reaches the API over SSH, and the owner decides who else may. */
export const ufwClientsCheck: MachineCheck = {
  id: 'machine-clients',
  title: 'ufw does not lock out all clients',
  find: (question) => {
    const { spec } = question;
    const { podSubnet } = spec.networking;
    const inside = [podSubnet, ...spec.machines.map(({ address }) => `${address}/32`)].flatMap(
      (text) => parseCidr(text) ?? [],
    );
    const isFrom = (network: Cidr): Match =>
      inside.some((own) => cidrsOverlap(own, network) && own.prefixLength <= network.prefixLength) ? false : undefined;
    return reachableMachines(question).flatMap(({ machine, ufwRules }): MachineProblem[] => {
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
