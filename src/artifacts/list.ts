// Lists the cache: a quick check for plans, and a full check for `artifacts verify`.
import { mapLimit } from '../core/concurrency.ts';
import type { Context } from '../core/context.ts';
import { QuorateError } from '../core/errors.ts';
import { throwIfAborted } from '../core/time/wait.ts';
import { imageRecipeHash } from './build/index.ts';
import { type CacheState, fileKey, lookUpCache, type Origin, verifyCacheEntry } from './cache.ts';
import { pulledRecipe } from './download/images.ts';
import { withProgress } from './progress.ts';
import type { Artifact, CachedArtifact } from './types.ts';

export interface ListedArtifact {
  readonly artifact: Artifact;
  /** corrupt: changed since it was stored. */
  readonly state: 'cached' | 'missing' | 'corrupt';
  /** This field and those below are set only for cached artifacts. */
  readonly path?: string;
  readonly sha256?: string;
  readonly sizeBytes?: number;
  readonly source?: Origin;
  /** Only if this host has verified upstream's signature. */
  readonly signedBy?: string;
}

/** Checks sizes and modification times. Reads no content, takes no lock. */
export async function listArtifacts(artifacts: readonly Artifact[]): Promise<readonly ListedArtifact[]> {
  return await Promise.all(
    artifacts.map(async (artifact) => {
      const found = await lookUpArtifact(artifact);
      if (found.state !== 'cached') return { artifact, state: found.state };
      const { path, sha256, sizeBytes, source, signedBy } = found.entry;
      return { artifact, state: 'cached', path, sha256, sizeBytes, source, signedBy };
    }),
  );
}

/**
 * Compares every artifact with its recorded sha256. Throws ARTIFACT_CORRUPT with all changed files, which the next
 * pull replaces, and ARTIFACT_UNAVAILABLE if some are missing.
 */
export async function verifyArtifacts(
  ctx: Context,
  artifacts: readonly Artifact[],
): Promise<readonly CachedArtifact[]> {
  const states = await mapLimit(artifacts, 2, async (artifact) => {
    throwIfAborted(ctx);
    return await withProgress(ctx, artifact.name, 'cache', { detail: 'reading' }, () =>
      verifyCacheEntry(fileKey(artifact), recipesOf(artifact)),
    );
  });
  const corrupt = states.flatMap((state) => (state.state === 'corrupt' ? [`${state.path}: ${state.reason}`] : []));
  if (corrupt.length > 0) {
    throw new QuorateError(
      'ARTIFACT_CORRUPT',
      `these files changed after they were cached:\n  ${corrupt.join('\n  ')}`,
      {
        data: { corrupt },
      },
    );
  }
  const missing = artifacts.filter((_artifact, index) => states[index]?.state === 'missing').map(({ name }) => name);
  if (missing.length > 0) {
    throw new QuorateError('ARTIFACT_UNAVAILABLE', `not in the cache: ${missing.join(', ')}`, {
      hint: 'run: quorate artifacts pull',
      data: { missing },
    });
  }
  return artifacts.flatMap((artifact, index) => cachedArtifact(artifact, states[index]) ?? []);
}

export async function lookUpArtifact(artifact: Artifact): Promise<CacheState> {
  return await lookUpCache(fileKey(artifact), recipesOf(artifact));
}

export function cachedArtifact(artifact: Artifact, state: CacheState | undefined): CachedArtifact | undefined {
  if (state?.state !== 'cached') return undefined;
  const { path, sha256, sizeBytes } = state.entry;
  return { artifact, path, sha256, sizeBytes };
}

/** A cached image is valid whether it was packed here or pulled from upstream. */
function recipesOf(artifact: Artifact): readonly string[] {
  return artifact.kind === 'image' ? [imageRecipeHash(artifact), pulledRecipe(artifact)] : [];
}
