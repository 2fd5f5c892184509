// The DNS servers of a node, to which CoreDNS forwards queries.
import { isDualStack } from '../../spec/network/dual-stack.ts';
import { type ClusterSpec, isNode } from '../../spec/types.ts';
import {
  type MachineCheck,
  type MachineProblem,
  type ReachableMachine,
  reachableMachines,
  unlessJoined,
} from './types.ts';

const RESOLVED_PATH = '/run/systemd/resolve/resolv.conf';
/** The kubelet gives pods no more than these. */
const MAX_SERVERS = 3;

/** The kubelet uses the same file (node/kubelet/kubelet.ts). */
const resolvConfOf = ({ facts }: ReachableMachine): string =>
  facts.units['systemd-resolved.service']?.active ? RESOLVED_PATH : '/etc/resolv.conf';
const serversOf = (seen: ReachableMachine): readonly string[] => seen.inspection?.nameServers[resolvConfOf(seen)] ?? [];
const isLoopback = (address: string): boolean => address.startsWith('127.') || address === '::1';

export function dnsServersToQuery(seen: ReachableMachine): readonly string[] {
  if (!isNode(seen.machine)) return [];
  return serversOf(seen)
    .slice(0, MAX_SERVERS)
    .filter((address) => !isLoopback(address));
}

export const dnsServerCheck: MachineCheck = {
  id: 'machine-name-servers',
  title: 'every node reaches DNS servers that pods can use',
  find: (input) =>
    reachableMachines(input).flatMap((seen): MachineProblem[] => {
      if (seen.inspection === undefined || !isNode(seen.machine)) return [];
      const where =
        resolvConfOf(seen) === RESOLVED_PATH
          ? 'DNS= in /etc/systemd/resolved.conf, then: systemctl restart systemd-resolved'
          : '/etc/resolv.conf';
      const unusable = unusableServers(input.spec, seen);
      if (unusable === undefined) return unreachableServers(seen, where);
      const fix = { action: `add a DNS server that pods can reach to ${where}` };
      return [{ machine: seen.machine.name, fix, ...unusable }];
    }),
};

function unusableServers(
  spec: ClusterSpec,
  seen: ReachableMachine,
): Pick<MachineProblem, 'state' | 'what'> | undefined {
  const path = resolvConfOf(seen);
  const servers = serversOf(seen);
  if (servers.length === 0)
    return { state: unlessJoined(seen), what: `has no nameserver in ${path}: CoreDNS would exit there` };
  const loopback = servers.filter(isLoopback);
  if (loopback.length > 0) {
    const what = `has ${loopback.join(', ')} in ${path}, which pods cannot reach: CoreDNS would forward queries to itself and exit`;
    return { state: loopback.length === servers.length ? unlessJoined(seen) : 'warning', what };
  }
  if (!isDualStack(spec) && dnsServersToQuery(seen).every((address) => address.includes(':')))
    return { state: 'warning', what: `gives pods only IPv6 DNS servers from ${path}, and pods have no IPv6 address` };
  return undefined;
}

/** Only a warning: a site without DNS can run a cluster. */
function unreachableServers(seen: ReachableMachine, where: string): MachineProblem[] {
  const servers = dnsServersToQuery(seen);
  const silent = servers.filter((address) => seen.queries?.dns[address] === 'silent');
  if (silent.length === 0) return [];
  const effect = silent.length === servers.length ? 'pods resolve only cluster names' : 'lookups can be slow';
  const what = `gets no DNS response from ${silent.join(', ')}: ${effect}`;
  const fix = { action: `allow outgoing traffic to port 53, or correct ${where}` };
  return [{ machine: seen.machine.name, state: 'warning', what, fix }];
}
