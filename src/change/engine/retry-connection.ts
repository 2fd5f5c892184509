// Runs a step again after its connection broke.
import type { Context } from '../../core/context.ts';
import { messageOf, toQuorateError } from '../../core/errors.ts';
import { scaled } from '../../core/time/time-factor.ts';
import { sleep } from '../../core/time/wait.ts';
import type { Machine } from '../../machines/machine.ts';

/** Connections break while a machine boots or an API server restarts. */
const CONNECT_RETRIES = 2;
/** Load balancers repeatedly drop connections to API servers that are slow after starting. */
const API_RETRIES = 12;
const RETRY_PAUSE_MS = 1_000;
/** Long enough for a VPN to connect again. */
const LINK_DEADLINE_MS = 120_000;
const PROBE_TIMEOUT_MS = 10_000;
const PROBED_MACHINES = 3;

/** While none of `overLink` responds, this host's own link is down, and attempts do not count. */
export async function retryConnection<T>(
  ctx: Context,
  run: () => Promise<T>,
  overLink: readonly Machine[] = [],
): Promise<T> {
  let [attempts, downSinceMs]: [number, number | undefined] = [0, undefined];
  for (;;) {
    try {
      return await run();
    } catch (error) {
      const { code, family } = toQuorateError(error);
      if (family !== 'connect') throw error;
      const isDown = code === 'MACHINE_UNREACHABLE' && (await isLinkDown(ctx, overLink));
      downSinceMs = isDown ? (downSinceMs ?? Date.now()) : undefined;
      const isOver =
        downSinceMs === undefined
          ? attempts++ >= (code === 'API_UNREACHABLE' ? API_RETRIES : CONNECT_RETRIES)
          : Date.now() - downSinceMs > scaled(LINK_DEADLINE_MS);
      if (isOver) throw error;
      ctx.emit('note', {
        text: isDown ? 'no host responds; waiting for the network' : `retrying: ${messageOf(error)}`,
      });
      await sleep(RETRY_PAUSE_MS, ctx);
    }
  }
}

async function isLinkDown(ctx: Context, machines: readonly Machine[]): Promise<boolean> {
  const probes = machines
    .slice(0, PROBED_MACHINES)
    .map((one) => one.exec(ctx, ['true'], { timeoutMs: PROBE_TIMEOUT_MS }));
  return (
    probes.length > 0 &&
    Promise.any(probes).then(
      () => false,
      () => true,
    )
  );
}
