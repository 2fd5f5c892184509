// Finds the backup that the user means, and decrypts it on this host.
import { stat } from 'node:fs/promises';
import { basename, resolve } from 'node:path';
import type { BundleOpener } from '../artifacts/bundle/open.ts';
import { type ArchiveLabel, withoutSuffix } from '../backup-archive/format.ts';
import { findKeyCopies } from '../backup-archive/key-copies.ts';
import { recipientOf } from '../backup-archive/keys.ts';
import { type OpenArchive, openArchive, readArchiveLabel } from '../backup-archive/open.ts';
import { shortId } from '../backup-archive/owners.ts';
import { chooseArchive, fetchArchive, listArchives, type StoredArchive } from '../backup-archive/store.ts';
import type { Context } from '../core/context.ts';
import { QuorateError } from '../core/errors.ts';
import { workDir } from '../core/files/paths.ts';
import { createScratchDir } from '../core/files/scratch.ts';
import type { Fleet } from '../machines/fleet.ts';
import { type DecryptionKeys, type KeyFiles, readKeys } from './key-files.ts';
import { etcdutlFor, isFromKubeadm } from './programs.ts';

/** A backup of the store, or a file on this host. */
export type FoundBackup =
  StoredArchive | { readonly name: string; readonly path: string; readonly label: ArchiveLabel | undefined };

/** `wanted` is a file, a name as `backup list` shows it, or latest. Throws ARCHIVE_NOT_FOUND. */
export async function findBackup(ctx: Context, fleet: Fleet, wanted: string): Promise<FoundBackup> {
  const isFile = wanted !== 'latest' && (await stat(wanted).catch(() => undefined))?.isFile() === true;
  if (!isFile && wanted.includes('/')) {
    throw new QuorateError('ARCHIVE_NOT_FOUND', `there is no archive at ${wanted}`);
  }
  if (!isFile) {
    const list = await listArchives(ctx, fleet);
    const found = chooseArchive(list, wanted);
    for (const { place, problem } of wanted === 'latest' ? list.problems : [])
      ctx.emit('warning', { text: `${place} may have a newer backup than ${found.name}: ${problem}` });
    if (list.clusterId !== undefined && found.clusterId !== list.clusterId) {
      const ids = `its cluster ID is ${shortId(found.clusterId)}, and the machines have ${shortId(list.clusterId)}`;
      ctx.emit('warning', { text: `${found.name} is not known to be a backup of this cluster: ${ids}` });
    }
    return found;
  }
  const path = resolve(wanted);
  // A damaged label is reported when the archive is opened.
  return {
    name: basename(withoutSuffix(path) ?? path),
    path,
    label: await readArchiveLabel(path).catch(() => undefined),
  };
}

export interface OpenBackup extends Omit<OpenArchive, 'close' | 'identities'> {
  /** What was at hand to decrypt it. */
  readonly keys?: Omit<DecryptionKeys, 'passphrases'>;
}

/** The keys and sources for decrypting a backup. */
export interface OpenBackupOptions extends KeyFiles {
  /** Tried before downloading the binaries. */
  readonly bundle?: BundleOpener;
}

/**
 * Runs `work` on the decrypted backup, then deletes the decrypted files. The backup must belong to the fleet's
 * cluster, unless `isOfAnyCluster`. Throws openArchive's errors, ARTIFACT_UNAVAILABLE, and USAGE for a key file
 * without a key.
 */
export async function withOpenBackup<T>(
  ctx: Context,
  fleet: Fleet,
  found: FoundBackup,
  { bundle, ...keyFiles }: OpenBackupOptions,
  work: (backup: OpenBackup) => Promise<T>,
  { isOfAnyCluster = false } = {},
): Promise<T> {
  const cluster = (isOfAnyCluster ? found.label?.cluster : undefined) ?? fleet.spec.name;
  await using scratch = await createScratchDir(workDir(), 'fetched');
  const path = 'path' in found ? found.path : await fetchArchive(ctx, fleet, found, scratch.path);
  const keys = await keysFor(ctx, fleet, cluster, found.label, keyFiles);
  const etcdutl = await etcdutlFor(ctx, fleet.spec, found.label, bundle);
  // Any etcdutl can check a snapshot. For a kubeadm cluster, rehearsal and restore judge the version themselves.
  const etcdVersion = isFromKubeadm(fleet.spec, found.label) ? undefined : etcdutl.version.replace(/^v/, '');
  const archive = await openArchive(ctx, path, {
    ...keys,
    etcdutl: etcdutl.path,
    workDir: workDir(),
    expected: isOfAnyCluster ? {} : { cluster, etcdVersion },
  });
  try {
    return await work({ ...archive, keys: { identities: archive.identities, created: keys.created } });
  } finally {
    await archive.close();
  }
}

/** Asks the control planes if the user names no key, and this host has none that fits. */
async function keysFor(
  ctx: Context,
  fleet: Fleet,
  cluster: string,
  label: ArchiveLabel | undefined,
  files: KeyFiles,
): Promise<DecryptionKeys> {
  const keys = await readKeys(ctx, cluster, files);
  if (files.identityFile !== undefined || (files.passphraseFile !== undefined && label?.lockedIdentity)) return keys;
  const recipients = await Promise.all(keys.identities.map(recipientOf));
  if (recipients.some((recipient) => label?.recipients.includes(recipient))) return keys;
  const copies = await findKeyCopies(ctx, fleet);
  return { ...keys, identities: [...keys.identities, ...copies.map(({ identity }) => identity)] };
}
