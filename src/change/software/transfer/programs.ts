import type { CachedArtifact } from '../../../artifacts/types.ts';
import type { Context } from '../../../core/context.ts';
import type { Fleet } from '../../../machines/fleet.ts';
import type { Machine } from '../../../machines/machine.ts';
import { writeInputArgv } from '../../../machines/remote-files.ts';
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
