// The copies of quorate's own backup keys on the control planes.
import type { Context } from '../core/context.ts';
import { throwIfAborted } from '../core/time/wait.ts';
import type { Fleet } from '../machines/fleet.ts';
import type { Machine } from '../machines/machine.ts';
import { type RenderedFile, rootFile } from '../node/file.ts';
import { BACKUP_KEYS_PATH } from '../node/paths.ts';
import { cipherNameOf } from '../spec/settings/backup-ciphers.ts';
import type { ClusterSpec } from '../spec/types.ts';
import { type CreatedKey, createdKeysIn, identityPath, keepKeys, newestFirst } from './keys.ts';

/** Passes on the machine's errors. A host that another cluster has taken over has none. */
export async function readKeyCopy(ctx: Context, machine: Machine, cluster: string): Promise<readonly CreatedKey[]> {
  const content = await machine.readFile(ctx, BACKUP_KEYS_PATH);
  return createdKeysIn(Buffer.from(content ?? '').toString(), cluster, ctx);
}

/** The keys of all control planes that respond. Throws only ABORTED. */
export async function findKeyCopies(ctx: Context, { spec, controlPlanes }: Fleet): Promise<readonly CreatedKey[]> {
  const answers = await Promise.allSettled(controlPlanes.map((machine) => readKeyCopy(ctx, machine, spec.name)));
  throwIfAborted(ctx);
  return newestFirst(answers.flatMap((answer) => (answer.status === 'fulfilled' ? answer.value : [])));
}

export function keyCopyFile(keys: readonly CreatedKey[]): RenderedFile {
  const texts = newestFirst(keys).map(({ text }) => text);
  return rootFile(BACKUP_KEYS_PATH, texts.join(''));
}

/** Saves keys on this host before the control planes lose them: backups outlive a cluster. */
export async function rescueKeyCopies(ctx: Context, spec: ClusterSpec, keys: readonly CreatedKey[]): Promise<void> {
  if (!(await keepKeys(spec.name, keys))) return;
  const path = identityPath(spec.name, cipherNameOf(spec));
  ctx.emit('warning', {
    text: `the backup key has moved from the control planes to ${path}; keep a copy elsewhere: quorate backup key export FILE`,
  });
}
