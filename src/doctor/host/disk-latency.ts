import { randomBytes } from 'node:crypto';
import { mkdir, open, rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { Context } from '../../core/context.ts';
import { messageOf } from '../../core/errors.ts';
import { stateDir } from '../../core/files/paths.ts';
import { throwIfAborted } from '../../core/time/wait.ts';
import { nearestExistingPath } from './host.ts';
import { type HostCheck, type HostFinding, ok, unchecked, warning } from './types.ts';

// etcd's own test (etcd.io FAQ, "How to test disk": fio --rw=write --ioengine=sync --fdatasync=1 --bs=2300
// --size=22m).
const BLOCK_BYTES = 2300;
/** etcd's limit for the 99th percentile. */
export const P99_LIMIT_MS = 10;
/** fio writes 10 000. This is enough for a 99th percentile, and fast on a slow disk. */
const MAX_WRITES = 1000;
const MAX_MS = 4000;
const MIN_WRITES = 100;

export interface SyncLatency {
  readonly writes: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly maxMs: number;
}

/** Writes a temporary file below `directory`. */
export async function measureSync(ctx: Pick<Context, 'signal'>, directory: string): Promise<SyncLatency> {
  const scratch = join(directory, `.quorate-fsync-${process.pid}`);
  await mkdir(scratch, { recursive: true });
  try {
    return summariseLatency(await timeWrites(ctx, join(scratch, 'probe')));
  } finally {
    await rm(scratch, { recursive: true, force: true });
  }
}

async function timeWrites(ctx: Pick<Context, 'signal'>, path: string): Promise<number[]> {
  const block = randomBytes(BLOCK_BYTES);
  const file = await open(path, 'w');
  const times: number[] = [];
  try {
    const start = performance.now();
    while (times.length < MAX_WRITES && performance.now() - start < MAX_MS) {
      throwIfAborted(ctx);
      const before = performance.now();
      await file.write(block);
      await file.datasync();
      times.push(performance.now() - before);
    }
  } finally {
    await file.close();
  }
  return times;
}

export function summariseLatency(times: readonly number[]): SyncLatency {
  const sorted = [...times].sort((a, b) => a - b);
  const at = (share: number) => sorted[Math.min(sorted.length - 1, Math.floor(sorted.length * share))] ?? 0;
  return { writes: sorted.length, p50Ms: at(0.5), p99Ms: at(0.99), maxMs: sorted.at(-1) ?? 0 };
}

export function evaluateLatency(latency: SyncLatency, directory: string): HostFinding {
  const { writes, p50Ms, p99Ms, maxMs } = latency;
  const evidence = `fdatasync of ${writes} writes in ${directory}: median ${p50Ms.toFixed(1)} ms, 99th percentile ${p99Ms.toFixed(1)} ms, worst ${maxMs.toFixed(1)} ms`;
  if (writes < MIN_WRITES) return warning(`${evidence}; the disk is very slow`, FIX);
  if (p99Ms <= P99_LIMIT_MS) return ok(`${evidence} (etcd needs less than ${P99_LIMIT_MS} ms)`);
  return warning(
    `${evidence}; etcd needs less than ${P99_LIMIT_MS} ms; slower disks cause leader elections under load`,
    FIX,
  );
}

const FIX = 'use a faster disk: export QUORATE_STATE_DIR=/path/on/an/ssd   # other writers: iostat -x 1';

/** etcd acknowledges a write only after a majority has it on disk. */
export const diskLatencyCheck: HostCheck = {
  id: 'disk-latency',
  title: 'the disk is fast enough for etcd',
  onlyLocal: true,
  run: async (ctx) => {
    const directory = await nearestExistingPath(stateDir());
    try {
      return evaluateLatency(await measureSync(ctx, directory), stateDir());
    } catch (error) {
      throwIfAborted(ctx);
      return unchecked(`could not be measured: ${messageOf(error)}`);
    }
  },
};
