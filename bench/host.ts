// The host that a figure belongs to, and whether other work would distort the figure.
import { cpus, release, totalmem } from 'node:os';
import type { Context } from '../src/core/context.ts';
import { QuorateError } from '../src/core/errors.ts';
import { sleep } from '../src/core/time/wait.ts';
import { PAGE } from './report.ts';

const SAMPLE_MS = 2_000;
/** The kernel needs some seconds to clean up after a cluster. */
const SAMPLES = 15;
const QUIET_CORES = 0.25;

export function describeSetup(): string {
  const model = (cpus()[0]?.model ?? 'unknown CPU').replace(/\((R|TM)\)| Processor| CPU(?= @)/g, '');
  const kernel = release().split('.').slice(0, 2).join('.');
  return `${model}, ${cpus().length} cores, ${(totalmem() / 1024 ** 3).toFixed(0)} GiB, Linux ${kernel}`;
}

/** Call it while nothing of the benchmark runs. Throws HOST_UNFIT. */
export async function requireQuietHost(ctx: Context, sample: typeof busyCores = busyCores): Promise<void> {
  let busy = 0;
  for (let i = 0; i < SAMPLES; i++) {
    busy = await sample(ctx);
    if (busy <= QUIET_CORES) return;
  }
  throw new QuorateError('HOST_UNFIT', `other work keeps ${busy.toFixed(1)} cores busy, so ${PAGE} stays as it is`, {
    hint: 'stop that work, or only print the figures: add --no-write to ARGS',
  });
}

export async function busyCores(ctx: Context, sampleMs: number = SAMPLE_MS): Promise<number> {
  const before = cpuTimeMs();
  await sleep(sampleMs, ctx);
  return (cpuTimeMs() - before) / sampleMs;
}

/** CPU time that this host has spent since it started, all cores together. */
export function cpuTimeMs(): number {
  return cpus().reduce((sum, { times }) => sum + times.user + times.nice + times.sys + times.irq, 0);
}
