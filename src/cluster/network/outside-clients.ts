// What would lose its connections if a running cluster closed pods and ClusterIPs to other networks.
import { BlockList } from 'node:net';
import { MACHINES_AT_ONCE, mapLimit } from '../../core/concurrency.ts';
import type { Context } from '../../core/context.ts';
import { abbreviateNames } from '../../core/text.ts';
import type { Fleet } from '../../machines/fleet.ts';
import { runScript } from '../../node/scripts/script.ts';
import { familyOf, sourceEnforcerOf, sourceRules } from '../../spec/network/allowed-sources.ts';
import { meshOf } from '../../spec/network/mesh.ts';
import { type ClusterSpec, isNode } from '../../spec/types.ts';
import { manuallyJoinedNodes } from '../nodes/joined-by-hand.ts';
import type { Observation } from '../observed.ts';
import listClients from './list-clients.sh';

interface Input {
  readonly ctx: Context;
  readonly fleet: Fleet;
  readonly observed: Observation;
}

const ADMIT = 'list them in networking.allowedSources';

/** A line for each reason to ask the owner first. Throws what exec throws. */
export async function outsideClients({ ctx, fleet, observed }: Input): Promise<readonly string[]> {
  const { spec } = fleet;
  const { cilium } = spec.networking;
  if (sourceEnforcerOf(spec) === undefined) return [];
  if (cilium?.routing === 'native') return [`with native routing, other networks may have routes to pods; ${ADMIT}`];
  if (cilium?.kubeProxyReplacement)
    return [`without kube-proxy, netfilter does not see which other networks connect to pods; ${ADMIT}`];
  const nodes = spec.machines.filter((one) => isNode(one) && observed.machines[one.name]?.facts?.cluster !== undefined);
  const destinations = sourceRules(spec).flatMap((rule) => rule.destinations);
  const lists = await mapLimit(nodes, MACHINES_AT_ONCE, ({ name }) =>
    runScript(ctx, fleet.machine(name), listClients, destinations),
  );
  const inside = insiders(spec, observed);
  const seen = new Set(lists.flatMap(({ stdout }) => stdout.match(/\S+/g) ?? []));
  const clients = [...seen].filter((address) => !inside.check(address, typeOf(address))).sort();
  if (clients.length === 0) return [];
  const networks = clients.map((address) => (familyOf(address) === 'ip' ? `${address}/32` : `"${address}/128"`));
  const line =
    clients.length > LISTED ? ADMIT : `to admit only them: networking: { allowedSources: [${networks.join(', ')}] }`;
  return [`clients outside the cluster connect to pods or ClusterIPs: ${abbreviateNames(clients)}; ${line}`];
}

/** For more clients, the owner knows a network. */
const LISTED = 8;

const typeOf = (address: string) => (familyOf(address) === 'ip' ? 'ipv4' : 'ipv6');

function insiders(spec: ClusterSpec, observed: Observation): BlockList {
  const networks = [
    ...sourceRules(spec).flatMap(({ sources }) => sources),
    ...[...observed.leaving, ...manuallyJoinedNodes(spec, observed)].map(({ address }) => address),
    ...Object.values(observed.machines).flatMap(({ facts }) =>
      [facts?.addresses ?? [], facts?.addresses6 ?? []].flat(),
    ),
    ...(meshOf(spec)?.peers ?? []).flatMap(({ podSubnet, addresses }) => [podSubnet, ...addresses]),
    // Pod networks give such addresses to their own interfaces.
    ...['169.254.0.0/16', 'fe80::/10'],
  ];
  const list = new BlockList();
  for (const [address = '', length] of networks.map((network) => network.split('/'))) {
    if (length === undefined) list.addAddress(address, typeOf(address));
    else list.addSubnet(address, Number(length), typeOf(address));
  }
  return list;
}
