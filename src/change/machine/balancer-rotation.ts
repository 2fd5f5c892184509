// Drains an API server in HAProxy before it stops, so that open connections can finish. NGINX has no such command.

import type { Context } from '../../core/context.ts';
import { messageOf } from '../../core/errors.ts';
import { renderScript } from '../../node/script.ts';
import tellHaproxy from '../../node/scripts/tell-haproxy.sh';
import { loadBalancers } from '../../spec/types.ts';
import type { Toolbox } from '../toolbox.ts';

/**
 * Without its health check, HAProxy does not mark the server as down when it shuts down, which would cut its open
 * requests (on-marked-down shutdown-sessions).
 */
const OUT = ['set server % state drain', 'disable health %'];
const IN = ['enable health %', 'set server % state ready'];

/** For work that slows an API server down, but does not restart it. */
export async function withoutBalancerTraffic<T>(
  ctx: Context,
  tools: Toolbox,
  machine: string,
  work: () => Promise<T>,
): Promise<T> {
  await takeOutOfBalancers(ctx, tools, machine);
  try {
    return await work();
  } finally {
    if (!ctx.signal.aborted) await returnToBalancers(ctx, tools, machine);
  }
}

export async function takeOutOfBalancers(ctx: Context, tools: Toolbox, machine: string): Promise<void> {
  await tellBalancers(ctx, tools, machine, OUT);
}

export async function returnToBalancers(ctx: Context, tools: Toolbox, machine: string): Promise<void> {
  await tellBalancers(ctx, tools, machine, IN);
}

async function tellBalancers(
  ctx: Context,
  tools: Toolbox,
  machine: string,
  commands: readonly string[],
): Promise<void> {
  const { fleet } = tools;
  await Promise.all(
    loadBalancers(fleet.spec).map(async ({ name }) => {
      try {
        await fleet
          .machine(name)
          .exec(ctx, ['sh', '-c', renderScript(tellHaproxy), 'rotation', machine, ...commands], { timeoutMs: 10_000 });
      } catch (error) {
        if (ctx.signal.aborted) throw error;
        ctx.emit('note', {
          text: `cannot update backend ${machine} in the load balancer on ${name}: ${messageOf(error)}`,
        });
      }
    }),
  );
}
