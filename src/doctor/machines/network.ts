// DNS servers, ports and firewalls of machines.

import type { HostInspection } from '../../cluster/observe/inspect-host.ts';
import { HAPROXY_METRICS_PORT, NODE_EXPORTER_PORT } from '../../spec/ports.ts';
import { isNode, type MachineSpec } from '../../spec/types.ts';
import { attemptsByMachine, isPortUsed } from './connections.ts';
import {
  type MachineCheck,
  type MachineCheckInput,
  type MachineProblem,
  reachableMachines,
  unlessJoined,
} from './types.ts';
import { droppedForwarding, droppedInput, ufwCommand } from './ufw.ts';

const RESOLVED_PATH = '/run/systemd/resolve/resolv.conf';

/** Pods get the machine's DNS servers. With a loopback address, CoreDNS forwards to itself and exits. */
export const dnsServerCheck: MachineCheck = {
  id: 'machine-name-servers',
  title: "pods can reach every machine's DNS servers",
  find: (question) =>
    reachableMachines(question).flatMap((seen): MachineProblem[] => {
      const { machine, facts, inspection } = seen;
      if (inspection === undefined || !isNode(machine)) return [];
      // The kubelet uses the same file (node/components/kubelet.ts).
      const isResolved = facts.units['systemd-resolved.service']?.active === true;
      const path = isResolved ? RESOLVED_PATH : '/etc/resolv.conf';
      const servers = inspection.nameServers[path] ?? [];
      const loopback = servers.filter((address) => address.startsWith('127.') || address === '::1');
      const where = isResolved
        ? 'DNS= in /etc/systemd/resolved.conf, then: systemctl restart systemd-resolved'
        : '/etc/resolv.conf';
      const fix = { action: `add a DNS server that pods can reach to ${where}` };
      const base = { machine: machine.name, fix };
      if (servers.length === 0)
        return [{ ...base, state: unlessJoined(seen), what: `has no nameserver in ${path}: CoreDNS would exit there` }];
      if (loopback.length === 0) return [];
      const what = `has ${loopback.join(', ')} in ${path}, which pods cannot reach: CoreDNS would forward queries to itself and exit`;
      return [{ ...base, state: loopback.length === servers.length ? unlessJoined(seen) : 'warning', what }];
    }),
};

export const portsCheck: MachineCheck = {
  id: 'machine-ports',
  title: "the cluster's ports are free on every machine",
  find: (question) =>
    reachableMachines(question).flatMap(({ machine: { name }, facts, inspection, isNew }) =>
      // Only new machines: joined machines use these ports themselves, and `machine-foreign` reports other clusters.
      Object.entries((isNew && !facts.foreign && inspection?.listeners) || {})
        .filter(([port]) => isPortUsed(question, port))
        .map(([port, owner]) => ({
          machine: name,
          // Without these ports, the cluster only lacks metrics.
          state: METRICS_PORTS.includes(port) ? ('warning' as const) : ('failed' as const),
          what: `already uses port ${port}${owner === '' ? '' : ` for ${owner}`}`,
          fix: { action: `find and stop the program: ss -lnp 'sport = :${port.split('/')[0]}'` },
        })),
    ),
};

const METRICS_PORTS = [`${NODE_EXPORTER_PORT}/tcp`, `${HAPROXY_METRICS_PORT}/tcp`];

export const reachabilityCheck: MachineCheck = {
  id: 'machine-reachability',
  title: 'the machines reach each other',
  find: (question) => {
    const attempts = attemptsByMachine(question);
    return reachableMachines(question).flatMap((seen): MachineProblem[] => {
      const { machine, inspection } = seen;
      const byUfw = droppedInput(question, seen);
      if (byUfw !== undefined) return [byUfw];
      const { tried, unanswered } = attempts.get(machine.name) ?? { tried: 0, unanswered: [] };
      const cause = firewallOf(inspection, 'input');
      const fix = letIn(question, machine, inspection);
      if (unanswered.length > 0) {
        const ports = [...new Set(unanswered.map(({ port }) => port))].join(', ');
        const from = [...new Set(unanswered.map(({ from }) => from))].join(', ');
        const what = `is unreachable from ${from} on port ${ports}${cause === undefined ? '' : `: ${cause} drops incoming packets`}`;
        return [{ machine: machine.name, state: unlessJoined(seen), what, fix }];
      }
      // No other machine probed this one, so its firewall rules may be correct.
      if (cause === undefined || tried > 0 || seen.ufwRules !== undefined) return [];
      const what = `has a firewall that drops packets by default (${cause})`;
      return [{ machine: machine.name, state: 'warning', what, fix }];
    });
  },
};

export const forwardingCheck: MachineCheck = {
  id: 'machine-forwarding',
  title: 'every machine forwards pod traffic',
  find: (question) =>
    reachableMachines(question).flatMap((seen): MachineProblem[] => {
      const { machine, inspection, ufwRules } = seen;
      if (!isNode(machine)) return [];
      if (ufwRules !== undefined) return [droppedForwarding(question.spec, seen) ?? []].flat();
      const cause = firewallOf(inspection, 'forward');
      if (cause === undefined) return [];
      const command = cause === 'ufw' ? ufwCommand(question.spec) : 'iptables -P FORWARD ACCEPT';
      const what = `drops forwarded packets (${cause}): pods may not reach other machines`;
      return [{ machine: machine.name, state: 'warning', what, fix: { command } }];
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
function letIn(
  { spec }: MachineCheckInput,
  { name }: MachineSpec,
  inspection: HostInspection | undefined,
): MachineProblem['fix'] {
  // With its own address, so that the same command works on every machine.
  const sources = [spec.networking.podSubnet, ...spec.machines.map(({ address }) => address)].join(' ');
  const firewall = firewallOf(inspection, 'input');
  if (firewall === 'ufw') return { command: ufwCommand(spec) };
  if (firewall === 'firewalld') {
    const add = 'firewall-cmd --permanent --zone=trusted --add-source=$from';
    return { command: `for from in ${sources}; do ${add}; done; firewall-cmd --reload` };
  }
  if (firewall !== undefined) return { action: `accept packets from ${sources} in ${firewall}: nft list ruleset` };
  return `open the ports in the firewall or security group between the machines; to see the routes: quorate machine exec ${name} -- ip route`;
}
