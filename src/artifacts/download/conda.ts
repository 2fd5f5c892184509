// conda-forge's build of a binary, for a host that cannot reach upstream's release and cannot compile it.
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { runCommand } from '../../core/command.ts';
import type { Context } from '../../core/context.ts';
import { sha256File } from '../../core/file.ts';
import { binaryKey, makeStagingDir, storeInCache } from '../cache.ts';
import { archOf } from '../platform.ts';
import { withProgress } from '../progress.ts';
import type { BinaryRecipe, CondaPackage } from '../recipe-types.ts';

const DEADLINE_MS = 15 * 60_000;

/** Needs micromamba. Throws the errors of runCommand, and an Error if the binary is not the pinned one. */
export async function downloadFromConda(ctx: Context, recipe: BinaryRecipe, conda: CondaPackage): Promise<void> {
  const start = Date.now();
  const staging = await makeStagingDir(`conda-${recipe.name}`);
  const prefix = join(staging, 'prefix');
  try {
    await withProgress(ctx, recipe.name, 'download', { detail: 'conda-forge' }, () =>
      runCommand(
        ctx,
        [
          ...['micromamba', 'create', '--yes', '--quiet', '--no-deps', '--always-copy', '--prefix', prefix],
          ...['--platform', archOf(recipe) === 'arm64' ? 'linux-aarch64' : 'linux-64'],
          ...['--override-channels', '--channel', 'conda-forge', conda.spec],
        ],
        { timeoutMs: DEADLINE_MS, env: { MAMBA_ROOT_PREFIX: join(staging, 'root') } },
      ),
    );
    const path = join(prefix, 'bin', recipe.name);
    const sha256 = await sha256File(path, ctx.signal);
    if (sha256 !== conda.sha256)
      throw new Error(`${conda.spec} has sha256 ${sha256}, the catalog pins ${conda.sha256}`);
    await storeInCache(binaryKey(recipe), path, { source: 'download', tookMs: Date.now() - start, sha256 });
  } finally {
    await rm(staging, { recursive: true, force: true });
  }
}
