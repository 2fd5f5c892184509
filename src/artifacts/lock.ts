// The lock file: digests of upstream's files and images, which `make lock` has verified. Entries are optional.

import * as z from 'zod';
import { messageOf, QuorateError } from '../core/errors.ts';
import { requireShallowJson } from '../core/files/limits.ts';
import { decodeText, readUserFileSync } from '../core/files/user-file.ts';
import builtIn from './lock.json' with { type: 'json' };

const digest = z.string().regex(/^sha256:[0-9a-f]{64}$/);
/** Absent if the project signs nothing. */
const signedBy = z.string().optional();
const schema = z.object({
  /** By URL. */
  files: z.record(z.string(), z.object({ sha256: z.string().regex(/^[0-9a-f]{64}$/), signedBy })),
  /** By image reference. `digest` is the tag's digest, which signatures name; `manifests` are by architecture. */
  images: z.record(z.string(), z.object({ digest, manifests: z.record(z.string(), digest), signedBy })),
});

export type Lock = z.infer<typeof schema>;

/** The file that QUORATE_LOCK_FILE names, or else the built-in one. Throws USAGE. */
export function currentLock(): Lock {
  const path = process.env.QUORATE_LOCK_FILE;
  return path ? readLock(path) : schema.parse(builtIn);
}

/** An empty file has no entries. Throws USAGE. */
export function readLock(path: string): Lock {
  try {
    const text = requireShallowJson(decodeText(readUserFileSync(path), path));
    return text.trim() === '' ? { files: {}, images: {} } : schema.parse(JSON.parse(text));
  } catch (cause) {
    const reason = cause instanceof z.ZodError ? z.prettifyError(cause) : messageOf(cause);
    throw new QuorateError('USAGE', `cannot read the lock file ${path}: ${reason}`, {
      hint: 'name a file that make lock has written, or run: unset QUORATE_LOCK_FILE',
      cause,
    });
  }
}

/** A fatal error for the pull: either the server or the lock file is wrong. */
export function lockMismatchError(subject: string, actual: string, locked: string): QuorateError {
  return new QuorateError('ARTIFACT_CORRUPT', `${subject} has the digest ${actual}, the lock file pins ${locked}`, {
    hint: 'check your proxy or mirror; if upstream has replaced the release, update quorate',
    data: { subject, actual, locked },
  });
}
