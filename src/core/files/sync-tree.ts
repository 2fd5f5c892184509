import type { Context } from '../context.ts';
import { runCommand } from '../processes/command.ts';

const DEADLINE_MS = 5 * 60_000;

/** Syncs a new directory tree, before a rename says that it is complete. Only Linux can sync one file system. */
export async function syncTree(ctx: Context, path: string): Promise<void> {
  if (process.platform === 'linux') await runCommand(ctx, ['sync', '-f', path], { timeoutMs: DEADLINE_MS });
}
