// Where archives are stored: on each control plane, in the bucket, and as copies on this host.

import { copyFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Context } from '../core/context.ts';
import { hasCode, messageOf, QuorateError } from '../core/errors.ts';
import { moveFile } from '../core/files/atomic-file.ts';
import { fileSize } from '../core/files/scratch.ts';
import { count } from '../core/terminal/format.ts';
import { lastLine } from '../core/text.ts';
import { throwIfAborted } from '../core/time/wait.ts';
import type { Fleet } from '../machines/fleet.ts';
import type { Machine } from '../machines/machine.ts';
import { renderScript, runScript } from '../node/scripts/script.ts';
import { ARCHIVE_SUFFIXES } from '../spec/settings/backup-ciphers.ts';
import type { ClusterSpec } from '../spec/types.ts';
import { type ListedArchive, listBucket, readFromBucket, removeFromBucket } from './bucket.ts';
import { type ArchiveLabel, type BackupOwner, LABEL_SUFFIX, parseLabel, parseOwner, withoutSuffix } from './format.ts';
import listBackups from './list-backups.sh';
import { copiesDirectory, listCopies, removeCopies } from './on-this-host.ts';
import { verifyAgainstLabel } from './open.ts';
import { clusterIdsOf, shortId } from './owners.ts';

/** Names in `places`; all other entries are machine names. */
export const BUCKET = 's3';
export const THIS_HOST = 'this-host';

export interface StoredArchive {
  /** File name without suffix: CLUSTER-20261121T114500Z-MACHINE. */
  readonly name: string;
  readonly label: ArchiveLabel;
  /** Machines, BUCKET and THIS_HOST. */
  readonly places: readonly string[];
}

export interface OwnedArchive extends StoredArchive {
  /** The cluster that made it (owners.ts). */
  readonly clusterId: string;
}

/** An unreachable machine or bucket, or a damaged archive stored there. */
export interface StoreProblem {
  readonly place: string;
  readonly problem: string;
  readonly hint?: string;
}

export interface ArchiveList {
  /** The cluster on the control planes. Absent if they have none, disagree or cannot be read. */
  readonly clusterId?: string;
  /** Of all clusters with this name, the newest first. */
  readonly archives: readonly OwnedArchive[];
  readonly problems: readonly StoreProblem[];
}

/** Timeout for reading a few dozen label files. */
const LIST_TIMEOUT_MS = 30_000;
/** 2 MB/s, and a minute for small archives. */
const SLOWEST_BYTES_PER_MS = 2_000;
const BASE_TIMEOUT_MS = 60_000;
const PROGRESS_MS = 1_000;

export const LIST_SCRIPT = renderScript(listBackups, { ARCHIVE_SUFFIXES: ARCHIVE_SUFFIXES.join(' ') });

/** All archives with the cluster's name that can be reached. Problems are listed, not thrown. Throws ABORTED. */
export async function listArchives(ctx: Context, fleet: Fleet): Promise<ArchiveList> {
  const { spec } = fleet;
  const places: { place: string; list: () => Promise<Omit<LocationListing, 'place'>> }[] = fleet.controlPlanes.map(
    (machine) => ({
      place: machine.name,
      list: () => listMachine(ctx, machine, spec),
    }),
  );
  const { s3 } = spec.etcd.snapshots;
  if (s3 !== undefined)
    places.push({ place: BUCKET, list: async () => ({ listed: await listBucket(ctx, s3, spec.name) }) });
  places.push({ place: THIS_HOST, list: async () => ({ listed: await listCopies(spec.name) }) });
  const answers = await Promise.all(
    places.map(async ({ place, list }): Promise<LocationListing> => {
      try {
        return { place, ...(await list()) };
      } catch (error) {
        if (hasCode(error, 'ABORTED')) throw error;
        const hint = hasCode(error, 'STORE_UNREACHABLE', 'CREDENTIALS_UNREADABLE') ? { hint: error.hint } : {};
        return { place, problem: lastLine(messageOf(error)), ...hint };
      }
    }),
  );
  throwIfAborted(ctx);
  return mergeListings(answers, spec.name);
}

async function listMachine(ctx: Context, machine: Machine, spec: ClusterSpec): Promise<Omit<LocationListing, 'place'>> {
  const args = [spec.etcd.snapshots.directory, spec.name];
  const { stdout } = await runScript(ctx, machine, LIST_SCRIPT, args, { timeoutMs: LIST_TIMEOUT_MS });
  const line = (word: string) => new RegExp(`^${word} (.*)$`, 'm').exec(stdout)?.[1];
  return { listed: parseListing(stdout), owner: parseOwner(line('owner') ?? ''), made: line('made') };
}

/** Parses the output of LIST_SCRIPT. */
export function parseListing(text: string): readonly ListedArchive[] {
  return [...text.matchAll(/^(\d+) (\S+) (.*)$/gm)].map(([, size, name = '', label = '']) => ({
    name,
    label,
    sizeBytes: Number(size),
  }));
}

export interface LocationListing {
  readonly place: string;
  readonly listed?: readonly ListedArchive[];
  /** Of a control plane: its cluster, and the file name of its last backup. */
  readonly owner?: BackupOwner | undefined;
  readonly made?: string | undefined;
  readonly problem?: string;
  readonly hint?: string;
}

/** Copies that do not match their label are problems, not archives. */
export function mergeListings(answers: readonly LocationListing[], cluster: string): ArchiveList {
  const found = new Map<string, { label: ArchiveLabel; places: string[] }>();
  const problems: StoreProblem[] = [];
  for (const { place, listed = [], problem, hint } of answers) {
    if (problem !== undefined) problems.push({ place, problem, hint });
    for (const { name, label: text, sizeBytes } of listed) {
      try {
        const label = matchingLabel(name, text, sizeBytes, cluster);
        const known = found.get(name);
        if (known !== undefined && known.label.sha256 !== label.sha256) {
          throw damaged(`${name} is a different file on ${known.places.join(', ')}`);
        }
        if (known === undefined) found.set(name, { label, places: [place] });
        else known.places.push(place);
      } catch (error) {
        problems.push({ place, problem: messageOf(error) });
      }
    }
  }
  const owners = answers.flatMap(({ owner }) => owner ?? []);
  const labels = [...found.values()].map(({ label }) => label);
  const ids = clusterIdsOf(labels, owners);
  const archives = [...found].map(([name, entry]) => ({ name, ...entry, clusterId: ids.get(entry.label) ?? '' }));
  // Until `up` has given control planes the ID, their last backups show which cluster they run.
  const made = archives.filter(({ label }) => answers.some((answer) => answer.made === label.archive));
  const clusterId = onlyClusterOf(owners.length > 0 ? owners : made);
  return { ...(clusterId && { clusterId }), archives: archives.sort(newestFirst), problems };
}

function onlyClusterOf(items: readonly { readonly clusterId: string }[]): string | undefined {
  const [first, ...others] = new Set(items.map(({ clusterId }) => clusterId));
  return others.length === 0 ? first : undefined;
}

/** The cluster on the control planes, or else the only one that has backups. */
export function meantCluster({ clusterId, archives }: ArchiveList): string | undefined {
  return clusterId ?? onlyClusterOf(archives);
}

export function ownArchives(list: ArchiveList): readonly OwnedArchive[] {
  const meant = meantCluster(list);
  return list.archives.filter(({ clusterId }) => clusterId === meant);
}

/** For each cluster: `3 backups on cp1, s3 (cluster ID 1f0c2a9e)`, and the name of its newest. */
export function describeOwners(archives: readonly OwnedArchive[]): readonly { text: string; newest: string }[] {
  return [...new Set(archives.map(({ clusterId }) => clusterId))].map((id) => {
    const own = archives.filter(({ clusterId }) => clusterId === id);
    const places = [...new Set(own.flatMap((one) => one.places))].sort().join(', ');
    return {
      text: `${count(own.length, 'backup')} on ${places} (cluster ID ${shortId(id)})`,
      newest: own[0]?.name ?? '',
    };
  });
}

/** A line for each cluster, to end a message with. */
export function ownerLines(archives: readonly OwnedArchive[]): string {
  return describeOwners(archives)
    .map(({ text, newest }) => `\n  ${text}; the newest is ${newest}`)
    .join('');
}

function matchingLabel(name: string, text: string, sizeBytes: number, cluster: string): ArchiveLabel {
  const label = parseLabel(text, name + LABEL_SUFFIX);
  if (withoutSuffix(label.archive) !== name || label.cluster !== cluster) {
    throw damaged(`${name}: its label belongs to ${label.archive} of cluster ${label.cluster}`);
  }
  if (label.sizeBytes !== sizeBytes) {
    throw damaged(`${name} has ${sizeBytes} bytes, its label says ${label.sizeBytes}`);
  }
  return label;
}

function damaged(message: string): QuorateError {
  return new QuorateError('ARCHIVE_DAMAGED', message);
}

function newestFirst(a: StoredArchive, b: StoredArchive): number {
  return Date.parse(b.label.takenAt) - Date.parse(a.label.takenAt) || a.name.localeCompare(b.name);
}

/** The archive of that name, with or without suffix. `latest` is the cluster's own newest. Throws ARCHIVE_NOT_FOUND. */
export function chooseArchive(list: ArchiveList, wanted: string): OwnedArchive {
  const { archives, problems } = list;
  const name = withoutSuffix(wanted) ?? wanted;
  const found = wanted === 'latest' ? ownArchives(list)[0] : archives.find((archive) => archive.name === name);
  if (found !== undefined) return found;
  const data = { wanted, problems };
  const unseen = problems.map(({ place, problem }) => `\n  ${place}: ${problem}`).join('');
  if (wanted === 'latest' && archives.length > 0) {
    const why =
      list.clusterId === undefined
        ? 'latest is ambiguous: several clusters with this name have backups'
        : 'no backup of this cluster was found, only those of another with its name';
    const hint = 'use the name of a backup instead of latest; to see them all: quorate backup list';
    throw new QuorateError('ARCHIVE_NOT_FOUND', `${why}:${ownerLines(archives)}${unseen}`, { data, hint });
  }
  if (problems.length === 0) {
    const what = wanted === 'latest' ? 'there are no backups' : `there is no backup ${name}`;
    const hint = archives.length === 0 ? { hint: 'make one with: quorate backup save' } : {};
    throw new QuorateError('ARCHIVE_NOT_FOUND', what, { data, ...hint });
  }
  const seen =
    archives.length === 0 ? 'backups cannot be listed' : `${name} is not among the backups that can be listed`;
  const hint = problems.find((problem) => problem.hint !== undefined)?.hint;
  throw new QuorateError('ARCHIVE_NOT_FOUND', `${seen}:${unseen}`, { data, hint });
}

/**
 * Copies an archive and its label to this host, from the first machine or bucket with an intact copy. Returns the
 * archive's path. Throws the first source's error if all fail, DISK_FULL, ABORTED.
 */
export async function fetchArchive(
  ctx: Context,
  fleet: Fleet,
  archive: StoredArchive,
  directory: string,
): Promise<string> {
  const failures: unknown[] = [];
  for (const place of nearestFirst(archive)) {
    try {
      return await fetchFrom(ctx, fleet, archive, place, directory);
    } catch (error) {
      if (hasCode(error, 'ABORTED', 'DISK_FULL')) throw error;
      ctx.emit('warning', { text: `${archive.name} from ${place}: ${messageOf(error)}` });
      failures.push(error);
    }
  }
  throw failures[0] ?? new QuorateError('ARCHIVE_NOT_FOUND', `${archive.name} is on no machine and not in the bucket`);
}

/** The first archive with a copy that matches its label's checksum, or that exists only in the bucket. */
export async function firstIntactArchive(
  ctx: Context,
  fleet: Fleet,
  archives: readonly StoredArchive[],
): Promise<StoredArchive | undefined> {
  for (const archive of archives) {
    const places = archive.places.filter((place) => place !== BUCKET);
    if (places.length === 0) return archive;
    for (const place of places) if (await isIntactOn(ctx, fleet, archive, place)) return archive;
  }
  return undefined;
}

/** Whether the copy on a machine or on this host has the checksum of its label. */
export async function isIntactOn(
  ctx: Context,
  fleet: Fleet,
  { label }: StoredArchive,
  place: string,
): Promise<boolean> {
  if (place === THIS_HOST) {
    const path = join(copiesDirectory(fleet.spec.name), label.archive);
    const [{ status }] = await Promise.allSettled([verifyAgainstLabel(ctx, path, (await fileSize(path)) ?? 0, label)]);
    throwIfAborted(ctx);
    return status === 'fulfilled';
  }
  const argv = ['sha256sum', '--', `${fleet.spec.etcd.snapshots.directory}/${label.archive}`];
  const options = { allowFailure: true, timeoutMs: BASE_TIMEOUT_MS + label.sizeBytes / SLOWEST_BYTES_PER_MS };
  return (await fleet.machine(place).exec(ctx, argv, options)).stdout.includes(label.sha256);
}

/** Download order: this host, the machine that made the backup, other machines, then the bucket, which costs money. */
function nearestFirst({ places, label }: StoredArchive): readonly string[] {
  const rank = (place: string) => ({ [THIS_HOST]: 0, [label.machine]: 1, [BUCKET]: 3 })[place] ?? 2;
  return [...places].sort((a, b) => rank(a) - rank(b));
}

/** Both files are renamed into place, the label last. */
async function fetchFrom(
  ctx: Context,
  fleet: Fleet,
  { name, label }: StoredArchive,
  place: string,
  directory: string,
): Promise<string> {
  const start = Date.now();
  const path = join(directory, label.archive);
  const partial = `${path}.partial`;
  const { snapshots } = fleet.spec.etcd;
  const timeoutMs = BASE_TIMEOUT_MS + label.sizeBytes / SLOWEST_BYTES_PER_MS;
  const progress = setInterval(() => {
    void fileSize(partial).then((bytes = 0) => {
      const fraction = Math.min(1, bytes / label.sizeBytes);
      ctx.emit('artifact.progress', { artifact: name, stage: 'download', fraction, elapsedMs: Date.now() - start });
    });
  }, PROGRESS_MS);
  try {
    if (place === THIS_HOST) {
      await copyFile(join(copiesDirectory(fleet.spec.name), label.archive), partial);
    } else if (place !== BUCKET) {
      const argv = ['cat', `${snapshots.directory}/${label.archive}`];
      await fleet.machine(place).exec(ctx, argv, { stdoutFile: partial, timeoutMs });
    } else if (snapshots.s3 !== undefined) {
      await readFromBucket(ctx, snapshots.s3, label.archive, partial, timeoutMs);
    }
    await verifyAgainstLabel(ctx, partial, (await fileSize(partial)) ?? 0, label);
    await moveFile(partial, path);
  } catch (error) {
    await rm(partial, { force: true });
    throw error;
  } finally {
    clearInterval(progress);
  }
  const labelPath = join(directory, name + LABEL_SUFFIX);
  await writeFile(`${labelPath}.partial`, `${JSON.stringify(label, null, 2)}\n`);
  await moveFile(`${labelPath}.partial`, labelPath);
  ctx.emit('artifact.ready', { artifact: name, source: 'download', durationMs: Date.now() - start });
  return path;
}

/** Removes archives from one place, labels first. Passes on its errors. */
export async function removeArchives(
  ctx: Context,
  fleet: Fleet,
  place: string,
  names: readonly string[],
): Promise<void> {
  const { directory, s3 } = fleet.spec.etcd.snapshots;
  if (place === THIS_HOST) return removeCopies(fleet.spec.name, names);
  if (place === BUCKET) {
    if (s3 !== undefined) await removeFromBucket(ctx, s3, names);
    return;
  }
  const paths = names.flatMap((name) =>
    [LABEL_SUFFIX, ...ARCHIVE_SUFFIXES].map((suffix) => `${directory}/${name}${suffix}`),
  );
  await fleet.machine(place).exec(ctx, ['rm', '-f', ...paths]);
}
