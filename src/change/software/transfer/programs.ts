import { join } from 'node:path';
import type { CachedArtifact } from '../../../artifacts/types.ts';
import type { Context } from '../../../core/context.ts';
import { workDir } from '../../../core/files/paths.ts';
import { createScratchDir } from '../../../core/files/scratch.ts';
import type { Fleet } from '../../../machines/fleet.ts';
import type { Machine } from '../../../machines/machine.ts';
import { sha256On, UPLOAD_DEADLINE_MS, writeInputArgv } from '../../../machines/remote-files.ts';
import { courierOf } from './courier.ts';

const MODE = 0o755;

/** Replaces the program at `path` atomically. */
export async function putProgram(
  ctx: Context,
  fleet: Fleet,
  machine: Machine,
  cached: CachedArtifact,
  path: string,
): Promise<void> {
  const isDelivered = await courierOf(fleet).deliver(ctx, machine, cached, writeInputArgv(path, MODE, cached.sha256));
  if (!isDelivered) await machine.upload(ctx, cached.path, path, MODE);
}

/** From one machine to the same path on another. It passes through this host only if they cannot connect. */
export async function copyProgram(ctx: Context, fleet: Fleet, from: Machine, to: Machine, path: string): Promise<void> {
  if (from.isDistant && to.isDistant) {
    const sizeBytes = Number((await from.exec(ctx, ['stat', '-L', '-c', '%s', path])).stdout);
    const sha256 = await sha256On(ctx, from, path);
    const file = { path, sha256, sizeBytes, isCompressed: false };
    if (await courierOf(fleet).relay(ctx, from, to, file, writeInputArgv(path, MODE, sha256))) return;
  }
  await using scratch = await createScratchDir(workDir(), 'programs');
  const local = join(scratch.path, 'program');
  await from.exec(ctx, ['cat', path], { stdoutFile: local, timeoutMs: UPLOAD_DEADLINE_MS });
  await to.upload(ctx, local, path, MODE);
}
