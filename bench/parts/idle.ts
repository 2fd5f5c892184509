// What a cluster costs while nobody uses it.
import type { Context } from '../../src/core/context.ts';
import { sleep } from '../../src/core/time/wait.ts';
import { busyCores } from '../host.ts';
import type { Figures } from '../report.ts';

/** A new cluster is busy for a while. */
export const SETTLE_MS = 15_000;
/** Each of the frequent timers fires in this time. */
const SAMPLE_MS = 60_000;

export async function measureIdle(ctx: Context): Promise<Figures> {
  await sleep(SETTLE_MS, ctx);
  return { 'the idle cluster, % of a core': 100 * (await busyCores(ctx, SAMPLE_MS)) };
}
