// Lists, downloads, verifies and prunes backups.

import { mkdir } from 'node:fs/promises';
import { resolve } from 'node:path';
import type { ArchiveLabel, ArchiveMeta } from '../backup-archive/format.ts';
import { findUncopiedKey, type UncopiedKey } from '../backup-archive/keys.ts';
import { shortId } from '../backup-archive/owners.ts';
import { type RetentionLimits, removableArchives } from '../backup-archive/retention.ts';
import {
  type ArchiveList,
  BUCKET,
  chooseArchive,
  fetchArchive,
  firstIntactArchive,
  listArchives,
  meantCluster,
  type OwnedArchive,
  ownArchives,
  ownerLines,
  removeArchives,
  type StoredArchive,
  type StoreProblem,
} from '../backup-archive/store.ts';
import { changeCluster } from '../change/engine/change-cluster.ts';
import { MACHINES_ONLY } from '../change/engine/pass.ts';
import { type DriverOptions, openFleet } from '../change/open/open-fleet.ts';
import { refuseUnfinished } from '../cluster/health/unfinished/guard.ts';
import { observe } from '../cluster/observe/observe.ts';
import type { Context } from '../core/context.ts';
import { errorData, hasCode, messageOf, QuorateError, toQuorateError } from '../core/errors.ts';
import type { ErrorData } from '../core/events.ts';
import type { Fleet } from '../machines/fleet.ts';
import { cipherNameOf } from '../spec/settings/backup-ciphers.ts';
import type { ClusterSpec } from '../spec/types.ts';
import { type FoundBackup, findBackup, type OpenBackupOptions, withOpenBackup } from './open-backup.ts';

export interface BackupOptions extends DriverOptions, OpenBackupOptions {}

/** Throws only ABORTED: unreachable locations are reported in the result. */
export function listBackups(ctx: Context, spec: ClusterSpec, options: DriverOptions = {}): Promise<ArchiveList> {
  return listArchives(ctx, openFleet(ctx, spec, options));
}

export interface BackupStatus {
  readonly name: string;
  /** Where the backup is stored: machine names, `s3`, or a path on this host. */
  readonly places: readonly string[];
  /** From the label, or from the archive if it has none. */
  readonly facts: ArchiveLabel | ArchiveMeta;
  /** Until a key of this backup has been exported from this host. */
  readonly backupKey?: UncopiedKey;
}

/** Only a file without a label is decrypted. Throws ARCHIVE_NOT_FOUND and withOpenBackup's errors. */
export async function backupStatus(
  ctx: Context,
  spec: ClusterSpec,
  wanted: string,
  options: BackupOptions = {},
): Promise<BackupStatus> {
  const fleet = openFleet(ctx, spec, options);
  const found = await findBackup(ctx, fleet, wanted);
  const places = 'path' in found ? [found.path] : found.places;
  const facts = found.label ?? (await withOpenBackup(ctx, fleet, found, options, async ({ meta }) => meta));
  const { label } = found;
  const isUsersKey = label === undefined || label.lockedIdentity || spec.etcd.snapshots.recipients.length > 0;
  const backupKey = isUsersKey ? undefined : await findUncopiedKey(spec.name, cipherNameOf(spec), label.recipients);
  return { name: found.name, places, facts, ...(backupKey && { backupKey }) };
}

export interface FetchedBackup {
  readonly name: string;
  readonly path: string;
  readonly sizeBytes: number;
}

/** Copies a backup and its label to this host. Throws ARCHIVE_NOT_FOUND, and fetchArchive's errors. */
export async function fetchBackup(
  ctx: Context,
  spec: ClusterSpec,
  wanted: string,
  directory: string,
  options: DriverOptions = {},
): Promise<FetchedBackup> {
  const fleet = openFleet(ctx, spec, options);
  const archive = chooseArchive(await listArchives(ctx, fleet), wanted);
  await mkdir(directory, { recursive: true });
  const path = await fetchArchive(ctx, fleet, archive, resolve(directory));
  return { name: archive.name, path, sizeBytes: archive.label.sizeBytes };
}

export interface Verification {
  readonly name: string;
  readonly ok: boolean;
  readonly meta?: ArchiveMeta;
  /** Why verification failed. */
  readonly error?: ErrorData;
  readonly durationMs: number;
}

export interface VerifyReport {
  readonly cluster: string;
  /** All backups that were checked are intact. */
  readonly ok: boolean;
  readonly archives: readonly Verification[];
  readonly problems: readonly StoreProblem[];
}

/**
 * Fully decrypts backups one at a time; all of the cluster if `wanted` is absent. Damage is reported, not thrown.
 * Throws ARCHIVE_NOT_FOUND, USAGE, HOST_TOOL_MISSING, ABORTED.
 */
export async function verifyBackups(
  ctx: Context,
  spec: ClusterSpec,
  wanted: string | undefined,
  options: BackupOptions = {},
): Promise<VerifyReport> {
  const fleet = openFleet(ctx, spec, options);
  const list = wanted === undefined ? await listArchives(ctx, fleet) : undefined;
  const chosen: readonly FoundBackup[] =
    list === undefined ? [await findBackup(ctx, fleet, wanted ?? 'latest')] : allOf(list);
  const archives: Verification[] = [];
  for (const found of chosen) {
    const start = Date.now();
    const about = { name: found.name, durationMs: 0 };
    try {
      const meta = await withOpenBackup(ctx, fleet, found, options, async (backup) => backup.meta);
      archives.push({ ...about, ok: true, meta, durationMs: Date.now() - start });
    } catch (error) {
      if (hasCode(error, 'ABORTED', 'USAGE', 'HOST_TOOL_MISSING', 'DISK_FULL', 'INTERNAL')) throw error;
      if (!(error instanceof QuorateError)) throw toQuorateError(error);
      archives.push({ ...about, ok: false, error: errorData(error), durationMs: Date.now() - start });
    }
  }
  return { cluster: spec.name, ok: archives.every(({ ok }) => ok), archives, problems: list?.problems ?? [] };
}

function allOf(list: ArchiveList): readonly StoredArchive[] {
  const archives = list.clusterId === undefined ? list.archives : ownArchives(list);
  return archives.length > 0 ? archives : [chooseArchive(list, 'latest')];
}

/** What the rule of retention allows, for all places together and for the bucket alone. */
export async function expiredArchives(
  ctx: Context,
  fleet: Fleet,
  archives: readonly OwnedArchive[],
  clusterId: string,
  limits: RetentionLimits,
): Promise<readonly OwnedArchive[]> {
  const old = await removableArchives(ctx, archives, clusterId, limits);
  if (old.length === 0) return old;
  const own = archives.filter((archive) => archive.clusterId === clusterId);
  const intact = await firstIntactArchive(ctx, fleet, own);
  const anywhere = await removableArchives(ctx, archives, clusterId, limits, (archive) => archive === intact);
  const inBucket = archives.filter(({ places }) => places.includes(BUCKET));
  const fromBucket = await removableArchives(ctx, inBucket, clusterId, { keep: 0 });
  const whyKept = (archive: OwnedArchive): string | undefined => {
    if (!anywhere.includes(archive))
      return intact ? 'all newer backups are damaged' : 'no backup matches the checksum in its label';
    return inBucket.includes(archive) && !fromBucket.includes(archive)
      ? 'it is the newest backup in the bucket'
      : undefined;
  };
  return old.filter((archive) => {
    const why = whyKept(archive);
    if (why !== undefined) ctx.emit('warning', { text: `${archive.name} is kept: ${why}` });
    return why === undefined;
  });
}

/** Undefined without backups. Throws ARCHIVE_NOT_FOUND. */
function clusterToPrune(list: ArchiveList, wanted: string | undefined): string | undefined {
  const { archives } = list;
  const named = archives.find(({ clusterId }) => wanted === clusterId || wanted === shortId(clusterId));
  const id = wanted === undefined ? meantCluster(list) : named?.clusterId;
  if (id !== undefined || (wanted === undefined && archives.length === 0)) return id;
  const why =
    wanted === undefined ? 'several clusters with this name have backups' : `no backup has the cluster ID ${wanted}`;
  throw new QuorateError('ARCHIVE_NOT_FOUND', `${why}${ownerLines(archives)}`, {
    hint: 'take an ID from quorate backup list, and run: quorate backup prune --cluster-id ID',
  });
}

export interface PruneOptions extends DriverOptions, RetentionLimits {
  /** Whose backups to prune. Default: this cluster's. */
  readonly clusterId?: string | undefined;
  /** Called before anything is removed; throws to decline. */
  readonly confirm: (archives: readonly StoredArchive[]) => Promise<void>;
}

export interface PruneReport {
  readonly removed: readonly string[];
  readonly kept: number;
  readonly problems: readonly StoreProblem[];
}

/** Removes one cluster's old backups from every place. Throws ARCHIVE_NOT_FOUND, LOCKED and what `confirm` throws. */
export async function pruneBackups(ctx: Context, spec: ClusterSpec, options: PruneOptions): Promise<PruneReport> {
  return changeCluster(ctx, spec, { verb: 'backup prune' }, async () => {
    const fleet = openFleet(ctx, spec, options);
    // The backup that is being restored may be the oldest.
    refuseUnfinished(spec, await observe(ctx, fleet, MACHINES_ONLY), 'backup');
    const list = await listArchives(ctx, fleet);
    const { archives, problems } = list;
    const clusterId = clusterToPrune(list, options.clusterId);
    const old = clusterId === undefined ? [] : await expiredArchives(ctx, fleet, archives, clusterId, options);
    if (old.length === 0) return { removed: [], kept: archives.length, problems };
    await options.confirm(old);
    const failures: StoreProblem[] = [];
    for (const place of new Set(old.flatMap(({ places }) => places))) {
      const names = old.filter(({ places }) => places.includes(place)).map(({ name }) => name);
      try {
        await removeArchives(ctx, fleet, place, names);
      } catch (error) {
        if (hasCode(error, 'ABORTED')) throw error;
        failures.push({ place, problem: messageOf(error) });
      }
    }
    const removed = old.map(({ name }) => name);
    return { removed, kept: archives.length - old.length, problems: [...problems, ...failures] };
  });
}
