// Where an older API continues: above every revision that a client can have seen. A watch from a higher revision
// would get neither events nor an error (etcd.io, "Disaster recovery", Restoring with revision bump).
import type { Context } from '../../../core/context.ts';
import type { Machine } from '../../../machines/machine.ts';
import { RESTORED_PATH } from '../../../node/paths.ts';

/** Enough for more than a week at 1500 writes a second. */
export const REVISION_BUMP = 1_000_000_000;

/** The smallest multiple of a billion that is enough. A second restore of the same backup needs two billion. */
export function revisionBump(revision: number, seen: number): number {
  const missing = Math.max(1, seen - revision + 1);
  return Math.ceil(missing / REVISION_BUMP) * REVISION_BUMP;
}

/**
 * The highest revision in a script's output. `revision N` is exact. After `restored N`, or with `unreadable` data,
 * clients may have made more writes, but fewer than a billion.
 */
export function highestRevision(text: string, archived = 0): number {
  const found = [...text.matchAll(/^(revision|restored) (\d+)$/gm)].map(
    ([, kind, digits]) => Number(digits) + (kind === 'restored' ? REVISION_BUMP - 1 : 0),
  );
  const unknown = /^unreadable$/m.test(text) ? archived + REVISION_BUMP : 0;
  return Math.max(0, unknown, ...found);
}

/** The content of RESTORED_PATH. */
export const revisionStamp = (revision: number): string => JSON.stringify({ revision });

/** What the machine's clients may have seen since an earlier restore or recovery. 0 if there was none. */
export async function readSeenRevision(ctx: Context, machine: Machine): Promise<number> {
  const content = await machine.readFile(ctx, RESTORED_PATH);
  const digits = /"revision":(\d+)/.exec(Buffer.from(content ?? '').toString())?.[1];
  return digits === undefined ? 0 : highestRevision(`restored ${digits}`);
}
