// Ports and firewalls of machines.

import type { ConnectionProbe } from '../../cluster/connections/probe.ts';
import { type Connection, portName } from '../../cluster/connections/required.ts';
import type { HostInspection } from '../../cluster/machines/inspect-host.ts';
import { HAPROXY_METRICS_PORT, NODE_EXPORTER_PORT, TRANSFER_PORT } from '../../spec/network/ports.ts';
import { isNode } from '../../spec/types.ts';
import { attemptsByMachine, isPortUsed } from './connections.ts';
import { growthOf, needsRepair } from './growth.ts';
import {
  type MachineCheck,
  type MachineCheckInput,
  type MachineProblem,
  type ReachableMachine,
  reachableMachines,
} from './types.ts';
import {
  droppedForwarding,
  droppedInput,
  isDroppedByUfw,
  isTrustedByUfw,
  ufwCommand,
  ufwForwardingFix,
} from './ufw.ts';

export const portsCheck: MachineCheck = {
  id: 'machine-ports',
  title: "the cluster's ports are free on every machine",
  find: (input) =>
    reachableMachines(input).flatMap(({ machine: { name }, facts, inspection, isNew }) =>
      // Only new machines: joined machines use these ports themselves, and `machine-foreign` reports other clusters.
      Object.entries((isNew && !facts.foreign && inspection?.listeners) || {})
        .filter(([port]) => isPortUsed(input, port))
        .map(([port, owner]) => ({
          machine: name,
          state: OPTIONAL_PORTS.includes(port) ? ('warning' as const) : ('failed' as const),
          what: `already uses port ${port}${owner === '' ? '' : ` for ${owner}`}`,
          fix: { action: `find and stop the program: ss -lnp 'sport = :${port.split('/')[0]}'` },
        })),
    ),
};

/** Without these, the cluster only lacks metrics, or a host gets its own copy of each file. */
const OPTIONAL_PORTS = [NODE_EXPORTER_PORT, HAPROXY_METRICS_PORT, TRANSFER_PORT].map((port) => `${port}/tcp`);

export const reachabilityCheck: MachineCheck = {
  id: 'machine-reachability',
  title: 'the machines reach each other',
  caveat: (input) => {
    const seen = reachableMachines(input);
    if (seen.every(({ isNew }) => isNew)) return undefined;
    const ports = seen.some(({ isNew }) => isNew) ? "the TCP ports that quorate's firewall admits" : 'TCP ports';
    return `of joined machines, only ${ports}; for tunnels and VRRP: quorate health`;
  },
  find: (input) => {
    const attempts = attemptsByMachine(input);
    return reachableMachines(input).flatMap((seen) => {
      const tried = attempts.get(seen.machine.name) ?? [];
      return [
        droppedInput(input, seen),
        blockedInput(input, seen, tried),
        unprobedInput(input, seen, tried),
        blockedEndpoint(input, seen),
      ].flatMap((problem) => problem ?? []);
    });
  },
};

const listOf = (texts: readonly string[]): string => [...new Set(texts)].sort().join(', ');

/** `from cp1, cp2 on port 2380, 8472/udp and by VRRP` */
function describeSources(connections: readonly Connection[]): string {
  const ports = listOf(connections.flatMap((one) => (one.port ? portName(one).replace('/tcp', '') : [])));
  const ways = [ports && `on port ${ports}`, connections.some(({ kind }) => kind === 'vrrp') && 'by VRRP'];
  return `from ${listOf(connections.map(({ from }) => from.name))} ${ways.filter(Boolean).join(' and ')}`;
}

function blockedInput(
  input: MachineCheckInput,
  seen: ReachableMachine,
  tried: readonly ConnectionProbe[],
): MachineProblem | undefined {
  const blocked = tried.filter((one) => one.state === 'blocked' && !isDroppedByUfw(seen, one));
  if (blocked.length === 0) return undefined;
  const cause = blocked.every((one) => isTrustedByUfw(seen, one)) ? undefined : firewallOf(seen.inspection, 'input');
  const ports = listOf(blocked.map(portName)).replace('VRRP', 'VRRP (IP protocol 112)');
  const ends = `from ${listOf(blocked.map(({ from }) => from.address))}`;
  const { stateOf, isEndpointNew } = growthOf(input);
  return {
    machine: seen.machine.name,
    // The probe dials the machine, and a firewall may admit the endpoint's port only at the virtual IP.
    state: stateOf(blocked.filter(({ kind }) => kind !== 'endpoint' || isEndpointNew)),
    what: `is unreachable ${describeSources(blocked)}${cause === undefined ? '' : `: ${cause} drops incoming packets`}`,
    fix:
      cause === undefined
        ? { action: `allow ${ports} ${ends}, also in security groups and in the senders' firewalls` }
        : letIn(input, cause),
  };
}

function unprobedInput(
  input: MachineCheckInput,
  { machine, inspection, ufwRules }: ReachableMachine,
  tried: readonly ConnectionProbe[],
): MachineProblem | undefined {
  const about = { machine: machine.name, state: 'warning' } as const;
  const unchecked = tried.filter(({ state }) => state === 'unchecked');
  if (unchecked.length > 0) {
    const fix = 'both ends need perl, and the port must be free; to try again: quorate doctor';
    return { ...about, what: `could not be probed ${describeSources(unchecked)}`, fix };
  }
  const cause = firewallOf(inspection, 'input');
  if (cause === undefined || tried.length > 0 || ufwRules !== undefined) return undefined;
  // No other machine probed this one, so its firewall rules may be correct.
  return { ...about, what: `has a firewall that drops packets by default (${cause})`, fix: letIn(input, cause) };
}

function blockedEndpoint(input: MachineCheckInput, { machine }: ReachableMachine): MachineProblem | undefined {
  if (!input.withoutEndpoint?.includes(machine.name)) return undefined;
  const { authority, port } = input.spec.endpoint;
  return {
    machine: machine.name,
    state: needsRepair(input) ? 'warning' : 'failed',
    what: `does not reach the endpoint ${authority}`,
    fix: `allow ${port}/tcp from the new machines in the firewall of your load balancer`,
  };
}

export const forwardingCheck: MachineCheck = {
  id: 'machine-forwarding',
  title: 'every machine forwards pod traffic',
  find: (input) =>
    reachableMachines(input).flatMap((seen): MachineProblem[] => {
      const { machine, inspection, ufwRules } = seen;
      if (!isNode(machine)) return [];
      if (ufwRules !== undefined) return [droppedForwarding(input, seen) ?? []].flat();
      const cause = firewallOf(inspection, 'forward');
      if (cause === undefined) return [];
      const fix = cause === 'ufw' ? ufwForwardingFix(input.spec) : { command: 'sudo iptables -P FORWARD ACCEPT' };
      const what = `drops forwarded packets (${cause}): pods may not reach other machines`;
      return [{ machine: machine.name, state: 'warning', what, fix }];
    }),
};

/** What drops packets by default: `ufw`, `firewalld`, or a table of nftables. */
function firewallOf(inspection: HostInspection | undefined, hook: 'input' | 'forward'): string | undefined {
  const tables = (inspection?.dropping ?? []).filter((chain) => chain.hook === hook).map(({ table }) => table);
  const [named] = inspection?.firewalls ?? [];
  // firewalld rejects packets with a rule, not its policy.
  if (tables.length === 0) return named === 'firewalld' && hook === 'input' ? named : undefined;
  return named ?? `table ${tables.join(', ')}`;
}

/** The command that accepts packets of the other machines. */
function letIn({ spec }: MachineCheckInput, firewall: string): MachineProblem['fix'] {
  // With its own address, so that the same command works on every machine.
  const sources = [spec.networking.podSubnet, ...spec.machines.map(({ address }) => address)].join(' ').trim();
  if (firewall === 'ufw') return { command: ufwCommand(spec) };
  if (firewall !== 'firewalld') return { action: `accept packets from ${sources} in ${firewall}: nft list ruleset` };
  const add = 'sudo firewall-cmd --permanent --zone=trusted --add-source=$from';
  return { command: `for from in ${sources}; do ${add}; done; sudo firewall-cmd --reload` };
}
