// Drains an API server in HAProxy before it stops, so that open connections can finish. NGINX has no such command.

import { mapLimit } from '../../core/concurrency.ts';
import type { Context } from '../../core/context.ts';
import { messageOf } from '../../core/errors.ts';
import { withLeavingMachines } from '../../machines/fleet.ts';
import type { Machine } from '../../machines/machine.ts';
import { runsThere } from '../../node/component.ts';
import { nodeBalancer, otherServers } from '../../node/load-balancers/node-balancer.ts';
import { HAPROXY_STATS_SOCKET, NODE_BALANCER_SOCKET } from '../../node/paths.ts';
import { runScript } from '../../node/scripts/script.ts';
import { loadBalancers } from '../../spec/types.ts';
import type { Toolbox } from '../plan/toolbox.ts';
import tellHaproxy from './tell-haproxy.sh';

/**
 * Without its health check, HAProxy does not mark the server as down when it shuts down, which would cut its open
 * requests.
 */
const OUT = ['set server % state drain', 'disable health %'];
const IN = ['enable health %', 'set server % state ready'];
const MACHINES_AT_ONCE = 32;

type Tools = Pick<Toolbox, 'fleet'>;

export async function takeOutOfBalancers(ctx: Context, tools: Tools, machine: string): Promise<void> {
  await tellBalancers(ctx, tools, machine, OUT);
}

export async function returnToBalancers(ctx: Context, tools: Tools, machine: string): Promise<void> {
  await tellBalancers(ctx, tools, machine, IN);
}

/** Keeps a control plane's kubelet away from other API servers during `work`: it must not be newer than they are. */
export async function withOwnServerOnly<T>(
  ctx: Context,
  { fleet }: Tools,
  machine: string,
  work: () => Promise<T>,
): Promise<T> {
  const others = otherServers(withLeavingMachines(fleet.spec, fleet.leaving), machine);
  const set = (state: string) =>
    tell(ctx, fleet.machine(machine), [NODE_BALANCER_SOCKET], others, [`set server % state ${state}`]);
  await set('drain');
  try {
    return await work();
  } finally {
    if (!ctx.signal.aborted) await set('ready');
  }
}

async function tellBalancers(
  ctx: Context,
  { fleet }: Tools,
  machine: string,
  commands: readonly string[],
): Promise<void> {
  const { spec } = fleet;
  await mapLimit(spec.machines, MACHINES_AT_ONCE, async (host) => {
    const sockets = [
      ...(runsThere(nodeBalancer, spec, host) ? [NODE_BALANCER_SOCKET] : []),
      ...(loadBalancers(spec).includes(host) ? [HAPROXY_STATS_SOCKET] : []),
    ];
    if (sockets.length > 0) await tell(ctx, fleet.machine(host.name), sockets, [machine], commands);
  });
}

async function tell(
  ctx: Context,
  host: Machine,
  sockets: readonly string[],
  servers: readonly string[],
  commands: readonly string[],
): Promise<void> {
  try {
    await runScript(ctx, host, tellHaproxy, [sockets.join(' '), servers.join(' '), ...commands], { timeoutMs: 10_000 });
  } catch (error) {
    if (ctx.signal.aborted) throw error;
    ctx.emit('note', {
      text: `cannot update backend ${servers.join(', ')} in the load balancer on ${host.name}: ${messageOf(error)}`,
    });
  }
}
