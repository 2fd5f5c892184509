// The holder of the virtual IP reaches it even if the network delivers it to nobody, as in a cloud.
import { networkInterfaces } from 'node:os';
import type { Context } from '../../core/context.ts';
import type { Fleet } from '../../machines/fleet.ts';
import { isNode, loadBalancers } from '../../spec/types.ts';
import { apiRouteTo } from '../kube/api-route.ts';
import type { Observation } from '../observed.ts';
import { runProbe } from './probe.ts';

/** One node that is cut off does not count. */
const WITNESSES = 2;

/** For an endpoint that has responded. Undefined unless only its holder reaches it. Throws only ABORTED. */
export async function whyOnlyHolder(
  ctx: Context,
  fleet: Fleet,
  machines: Observation['machines'],
  ca: string,
): Promise<string | undefined> {
  const { spec } = fleet;
  const { vip, port } = spec.endpoint;
  if (vip === undefined || loadBalancers(spec).length === 0) return undefined;
  const holds = ({ name }: { readonly name: string }) => machines[name]?.facts?.addresses.includes(vip);
  const holder = spec.machines.find(holds);
  const others = spec.machines.filter((one) => isNode(one) && holds(one) === false).slice(0, WITNESSES);
  if (holder === undefined || others.length === 0 || !(await mayHaveAskedHolder(ctx, fleet, vip, ca))) return undefined;
  const target = `${vip} ${port}`;
  const answers: (string | undefined)[] = [];
  for (const { name } of others) {
    answers.push((await runProbe(ctx, fleet.machine(name), [target])).get(target));
    if (answers.includes('reached')) return undefined;
  }
  const failed = others.filter((_, index) => answers[index] !== undefined).map(({ name }) => name);
  if (failed.length === 0) return undefined;
  return `it responds on ${holder.name}, which holds the virtual IP, but not to ${failed.join(' and ')}`;
}

/** The request went through an SSH tunnel, or this host is the holder. */
async function mayHaveAskedHolder(ctx: Context, fleet: Fleet, vip: string, ca: string): Promise<boolean> {
  if (fleet.provider !== undefined) return false;
  const isHere = Object.values(networkInterfaces()).some((all) => all?.some(({ address }) => address === vip));
  const route = await apiRouteTo(ctx, fleet, fleet.spec.endpoint, ca).catch(() => undefined);
  return isHere || route?.host !== fleet.spec.endpoint.host;
}
