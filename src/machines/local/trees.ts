// Deletes directories of images and machines. rm(1) is faster than Node for their many hard links.
import { join, resolve } from 'node:path';
import type { Context } from '../../core/context.ts';
import { QuorateError } from '../../core/errors.ts';
import { readdirOrEmpty } from '../../core/files/file.ts';
import { runCommand } from '../../core/processes/command.ts';
import { deleteCommand, deleteDryRunCommand } from '../../node/scripts/delete.ts';

const DEADLINE_MS = 10 * 60_000;

/** Throws DELETE_REFUSED while anything is mounted in them. */
export async function requireDeletable(ctx: Context, ...paths: readonly string[]): Promise<void> {
  const { exitCode, stderr } = await runCommand(ctx, deleteDryRunCommand(...absolute(paths)), { allowFailure: true });
  if (exitCode !== 0) throw new QuorateError('DELETE_REFUSED', `${paths[0]} was not deleted:\n${stderr.trim()}`);
}

/** Throws DELETE_REFUSED. */
export async function deleteTrees(ctx: Context, ...paths: readonly string[]): Promise<void> {
  if (paths.length === 0) return;
  await requireDeletable(ctx, ...paths);
  await runCommand(ctx, deleteCommand(...absolute(paths)), { timeoutMs: DEADLINE_MS });
}

function absolute(paths: readonly string[]): readonly string[] {
  return paths.map((path) => resolve(path));
}

/** Deletes what killed runs left in a directory, under names that end with .tmp. */
export async function deleteUnfinished(ctx: Context, parent: string): Promise<void> {
  const names = (await readdirOrEmpty(parent)).filter((name) => name.endsWith('.tmp'));
  await deleteTrees(ctx, ...names.map((name) => join(parent, name)));
}
