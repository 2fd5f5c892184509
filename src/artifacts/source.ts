// The interface of a source of binaries. pull.ts lists the sources.
import type { Context } from '../core/context.ts';
import { hasCode } from '../core/errors.ts';
import type { BinaryRecipe } from './recipes/recipe-types.ts';

export interface SourceFailure {
  readonly reason: string;
  /** What would let this host build the binary. */
  readonly remedy?: string;
  /** Why the download failed, if its server has responded. */
  readonly afterResponse?: unknown;
  /** The bundle was made without it. */
  readonly isUnlisted?: boolean;
}

/** The reason for each binary that a source could not provide. All others are cached. */
export type SourceFailures = ReadonlyMap<BinaryRecipe, SourceFailure>;

export interface BinarySource {
  readonly name: 'bundle' | 'download' | 'build';
  /** Caches as many binaries as possible. Throws only errors that would fail every other source too. */
  obtain(ctx: Context, wanted: readonly BinaryRecipe[]): Promise<SourceFailures>;
}

/** True for errors that end the whole pull: trying the next source would not help. */
export function isFatal(error: unknown): boolean {
  return hasCode(
    error,
    'ABORTED',
    'DISK_FULL',
    'ARTIFACT_CORRUPT',
    'BUNDLE_UNFIT',
    'BUNDLE_UNTRUSTED',
    'SIGNATURE_INVALID',
    'SIGNATURE_MISSING',
    'INTERNAL',
  );
}

/** One reason for several binaries. */
export function failAll(
  wanted: readonly BinaryRecipe[],
  reason: string,
  remedy?: string,
): [BinaryRecipe, SourceFailure][] {
  return wanted.map((recipe) => [recipe, { reason, remedy }]);
}
