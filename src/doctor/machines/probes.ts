// Probes the connections that a change adds.
import type { OpenCluster } from '../../change/open/open-cluster.ts';
import { probeConnections } from '../../cluster/connections/probe.ts';
import type { Connection } from '../../cluster/connections/required.ts';
import { runProbe } from '../../cluster/failover/probe.ts';
import { PROBE_CONCURRENCY } from '../../cluster/network/network.ts';
import { chooseProbePairs } from '../../cluster/network/pairs.ts';
import { mapLimit } from '../../core/concurrency.ts';
import type { Context } from '../../core/context.ts';
import type { Fleet } from '../../machines/fleet.ts';
import { isNode, loadBalancers } from '../../spec/types.ts';
import { connectionsOf, hasItsAddress } from './connections.ts';
import { growthOf } from './growth.ts';
import { type MachineCheckInput, reachableMachines } from './types.ts';
import { isDroppedByUfw } from './ufw.ts';

/** For each new node. All pairs of a large cluster would overflow the receivers' buffers. */
const MAX_UDP_SENDERS = 16;

/** The input of the machine checks. A change that adds no connection runs no command. Throws only ABORTED. */
export async function probeMachines(ctx: Context, { fleet, observed }: OpenCluster): Promise<MachineCheckInput> {
  const input = { spec: fleet.spec, observed };
  if (!growthOf(input).isGrowing) return input;
  const [probes, withoutEndpoint] = await Promise.all([
    probeConnections(ctx, fleet, connectionsToProbe(input)),
    probeEndpoint(ctx, fleet, input),
  ]);
  return { ...input, probes, withoutEndpoint };
}

function connectionsToProbe(input: MachineCheckInput): readonly Connection[] {
  const { isAdded, isMasked } = growthOf(input);
  const seen = reachableMachines(input).filter(hasItsAddress);
  const balancers = loadBalancers(input.spec).map(({ name }) => name);
  // Always the same direction of a pair: a stateful firewall would admit the other one as a reply.
  const receivers = chooseProbePairs(balancers, () => 0);
  return seen.flatMap((target, index) =>
    [...seen.slice(index + 1), ...seen.slice(0, index)].flatMap((source, distance) =>
      connectionsOf(input)(source.machine, target.machine).filter((one) => {
        // The rules have decided it, also where they admit the endpoint's port only at the virtual IP.
        if (!isAdded(one) || isMasked(one) || isDroppedByUfw(target, one)) return false;
        if (one.protocol === 'vrrp') return receivers.get(one.from.name)?.includes(one.to.name);
        // On a node, the tunnel has the UDP port.
        return one.protocol === 'tcp' || (target.isNew && distance < MAX_UDP_SENDERS);
      }),
    ),
  );
}

/** The new nodes that do not reach the owner's load balancer, although a node of the cluster does. */
async function probeEndpoint(ctx: Context, fleet: Fleet, input: MachineCheckInput): Promise<readonly string[]> {
  const { endpoint } = input.spec;
  const nodes = reachableMachines(input).filter(({ machine }) => isNode(machine));
  const fresh = nodes.flatMap(({ machine, isNew }) => (isNew ? machine.name : []));
  const member = nodes.findLast(({ isNew }) => !isNew);
  if (member === undefined || fresh.length === 0 || endpoint.isDirect || loadBalancers(input.spec).length > 0)
    return [];
  // A join adds the name to /etc/hosts.
  const [address = endpoint.vip] = member.facts.endpoint?.resolved?.[endpoint.host] ?? [];
  if (address === undefined || address.startsWith('127.')) return [];
  const target = `${address} ${endpoint.port}`;
  const answerOn = async (name: string) => (await runProbe(ctx, fleet.machine(name), [target])).get(target);
  if ((await answerOn(member.machine.name)) !== 'reached') return [];
  const answers = await mapLimit(fresh, PROBE_CONCURRENCY, answerOn);
  return fresh.filter((_, index) => answers[index] === 'silent');
}
