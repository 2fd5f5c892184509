// Fills the cache of another user or computer from this host's.
import { mkdir, stat, utimes } from 'node:fs/promises';
import { dirname, join, relative } from 'node:path';
import { execa } from 'execa';
import { type ArtifactRequirements, rehearsalPrograms, requiredArtifacts } from '../../../src/artifacts/catalog.ts';
import { compressedCopy } from '../../../src/artifacts/compressed.ts';
import { pullArtifacts } from '../../../src/artifacts/pull.ts';
import type { CachedArtifact } from '../../../src/artifacts/types.ts';
import { silentContext } from '../../../src/core/context.ts';
import { cacheDir } from '../../../src/core/files/paths.ts';
import { demoSpec } from '../../../src/spec/init.ts';
import { CHECKOUT_LAUNCHER, mustRun } from '../cli.ts';

export const OVER_SSH: ArtifactRequirements = demoSpec({ driver: 'ssh' });

export async function copy(from: string, to: string, ...options: readonly string[]): Promise<void> {
  await mkdir(dirname(to), { recursive: true });
  await execa('cp', ['--archive', '--no-target-directory', ...options, from, to]);
}

/** Otherwise each operator would compress the same files again, before it sends them over SSH. */
async function compressedPaths(cached: readonly CachedArtifact[]): Promise<readonly string[]> {
  const copies = await Promise.all(cached.map((one) => compressedCopy(silentContext(), one)));
  return copies.flatMap((one) => one?.path ?? []);
}

/** Copies what a cluster and a rehearsal need to another cache. */
export async function copyArtifacts(
  cache: string,
  needs: ArtifactRequirements = OVER_SSH,
  { withCompressed = false } = {},
): Promise<void> {
  const wanted = [...requiredArtifacts(needs), ...rehearsalPrograms(needs.kubernetesVersion)];
  const cached = await pullArtifacts(silentContext(), wanted, {});
  const paths = cached.map(({ path }) => path);
  for (const path of withCompressed ? [...paths, ...(await compressedPaths(cached))] : paths) {
    const target = join(cache, relative(cacheDir(), path));
    for (const suffix of ['', '.json']) await copy(`${path}${suffix}`, `${target}${suffix}`);
    // mke2fs drops fractions of a second, and quorate reads a file again when its time has changed.
    const seconds = Math.floor((await stat(target)).mtimeMs / 1000);
    await utimes(target, seconds, seconds);
  }
  const names = wanted.map(({ name }) => name);
  const version = ['--kubernetes-version', needs.kubernetesVersion];
  await mustRun(['artifacts', 'pull', ...new Set(names), ...version], {
    launcher: CHECKOUT_LAUNCHER,
    env: { QUORATE_CACHE_DIR: cache },
  });
}
