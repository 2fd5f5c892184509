// Which host each Node is, and which address is its own. An address that moves between machines is never one.
import { hostsIn, isLoopback } from '../assess/model/control-plane/layout.ts';
import { mapLimit } from '../core/concurrency.ts';
import type { Context } from '../core/context.ts';
import { floatingAddresses } from '../node/facts/endpoint-facts.ts';
import type { MachineFacts } from '../node/facts/facts.ts';
import { parseIPv4 } from '../spec/network/cidr.ts';
import { type ApiNode, type ApiView, declined } from './api.ts';
import { type AccessOptions, findHost, type ReachedHost } from './hosts.ts';
import type { SurveyedMachine } from './surveyed.ts';

export const HOSTS_AT_ONCE = 32;

export const isIPv4 = (address: string | undefined): address is string => parseIPv4(address ?? '') !== undefined;

/** Members are found by their peer address, so it comes first. An advertised address can be a virtual IP. */
export function addressOf(facts: MachineFacts | undefined, ofNode: readonly string[]): string | undefined {
  const { member, apiServer, node } = facts?.layout ?? {};
  const own = [...hostsIn(member?.peerUrls.join(',')), ...ofNode, node?.address, apiServer?.advertiseAddress];
  const usable = own.filter(
    (address) => isIPv4(address) && !isLoopback(address) && !floatingAddresses(facts).includes(address),
  );
  return usable.find((address) => facts?.addresses.includes(address ?? '')) ?? usable[0];
}

/** By the settings of kube-vip and keepalived, or because a Node reports what only another machine holds. */
function floatingAmong(machines: readonly SurveyedMachine[]): readonly string[] {
  return machines.flatMap(({ facts, node }) => {
    const isOthers = (address: string) =>
      facts?.addresses.includes(address) === false &&
      machines.some((other) => other.facts?.addresses.includes(address));
    return [...floatingAddresses(facts), ...(node?.addresses.filter(isOthers) ?? [])];
  });
}

export async function reachNodes(
  ctx: Context,
  options: AccessOptions,
  api: ApiView,
  seeds: readonly ReachedHost[],
): Promise<readonly SurveyedMachine[]> {
  const usable = api.nodes.filter(({ os, addresses }) => os === 'linux' && addresses.some(isIPv4));
  const plane = api.nodes.find((node) => node.isControlPlane && !usable.includes(node));
  if (plane !== undefined) throw declined(`control plane ${plane.name} has no IPv4 address`);
  const nodes = api.nodes.map(({ name }) => name);
  const reach = async (node: ApiNode, known: readonly ReachedHost[]): Promise<SurveyedMachine> => {
    const addresses = [...new Set([...node.addresses, ...node.advertised])].filter(isIPv4);
    const host = await findHost(ctx, options, { name: node.name, addresses, nodes }, known);
    const role = host.facts?.layout.apiServer !== undefined || node.isControlPlane ? 'control-plane' : 'worker';
    return { ...host, name: node.name, role, address: addressOf(host.facts, addresses) ?? addresses[0] ?? '', node };
  };
  const first = await mapLimit(usable, HOSTS_AT_ONCE, (node) => reach(node, seeds));
  const floating = floatingAmong(first);
  const machines = await mapLimit(first, HOSTS_AT_ONCE, async (machine) => {
    const { node, facts } = machine;
    const isOwn = (address: string) => isIPv4(address) && !floating.includes(address);
    if (node === undefined || ![...node.addresses, machine.ssh.host].some((one) => floating.includes(one)))
      return machine;
    const advertised = [...node.advertised, ...(facts?.addresses.filter(isOwn).slice(0, 1) ?? [])].filter(isOwn);
    const own = { ...node, addresses: node.addresses.filter(isOwn), advertised };
    if (own.addresses.length + advertised.length > 0) return reach(own, []);
    throw declined(
      `${node.name} is unreachable, and its Node has only the virtual IP`,
      'start it, then: quorate adopt',
    );
  });
  return [...machines].sort(
    (a, b) => a.role.localeCompare(b.role) || a.name.localeCompare(b.name, 'en', { numeric: true }),
  );
}
