// Gives a backup that quorate has just made a second place, so that it survives the loss of any one control plane.
import { mkdir } from 'node:fs/promises';
import { LABEL_SUFFIX, parseLabel, withoutSuffix } from '../../backup-archive/format.ts';
import { copiesDirectory, listCopies, removeCopies } from '../../backup-archive/on-this-host.ts';
import { removableArchives } from '../../backup-archive/retention.ts';
import {
  BUCKET,
  fetchArchive,
  isIntactOn,
  listArchives,
  mergeListings,
  type StoredArchive,
  THIS_HOST,
} from '../../backup-archive/store.ts';
import type { Observation } from '../../cluster/observed.ts';
import type { Context } from '../../core/context.ts';
import { messageOf, QuorateError } from '../../core/errors.ts';
import { workDir } from '../../core/files/paths.ts';
import { createScratchDir } from '../../core/files/scratch.ts';
import { lastLine } from '../../core/text.ts';
import { throwIfAborted } from '../../core/time/wait.ts';
import type { Fleet } from '../../machines/fleet.ts';
import type { SuccessfulBackup } from '../../node/facts/facts.ts';
import { DEFAULT_THRESHOLDS } from '../../node/kubelet/disk-thresholds.ts';
import { BACKUP_STATE_DIR } from '../../node/paths.ts';
import { renderScript, runScript } from '../../node/scripts/script.ts';
import { retentionSeconds } from '../../spec/syntax.ts';
import { controlPlanes } from '../../spec/types.ts';
import { isOperatorHost } from '../machine/boot.ts';
import prepareCopy from './prepare-backup-copy.sh';

export const PREPARE_COPY_SCRIPT = renderScript(prepareCopy, { DEFAULT_THRESHOLDS });

/** A backup on a control plane. `name` may have its suffix. */
export interface SavedBackup {
  readonly name: string;
  readonly machine: string;
}

/**
 * Copies the backup to another control plane, else to this host, and returns its places. Warns if it stays in one
 * place. Idempotent. Throws only ABORTED.
 */
export async function copyBackup(
  ctx: Context,
  fleet: Fleet,
  observed: Observation,
  saved: SavedBackup,
): Promise<readonly string[]> {
  const name = withoutSuffix(saved.name) ?? saved.name;
  const failures: string[] = [];
  const tried = async <T>(place: string, work: () => Promise<T>): Promise<T | undefined> => {
    try {
      return await work();
    } catch (error) {
      throwIfAborted(ctx);
      failures.push(`${place}: ${lastLine(messageOf(error))}`);
      return undefined;
    }
  };
  const original = await tried(saved.machine, () => readOriginal(ctx, fleet, name, saved.machine));
  if (original !== undefined) {
    for (const place of secondPlaces(fleet, observed, saved.machine)) {
      const copy = () => (place === THIS_HOST ? copyHere(ctx, fleet, original) : copyTo(ctx, fleet, original, place));
      if (await tried(place, () => copy().then(() => true))) return [saved.machine, place];
    }
  }
  if (await isInBucket(ctx, fleet, name)) return [saved.machine, BUCKET];
  warnOfSingleCopy(ctx, saved, failures.join('; '));
  return [saved.machine];
}

export function warnOfSingleCopy(ctx: Context, { name, machine }: SavedBackup, why: string): void {
  const short = withoutSuffix(name) ?? name;
  const fetch = `while ${machine} runs, copy it to another host: quorate backup fetch ${short}`;
  ctx.emit('warning', {
    text: `${short} has no second copy, and is lost with ${machine} (${why}); ${fetch}`,
    isLeftUndone: true,
  });
}

/** The other reachable control planes, those of another zone first. Then this host. */
function secondPlaces({ spec }: Fleet, { machines }: Observation, maker: string): readonly string[] {
  const planes = controlPlanes(spec);
  const zone = planes.find(({ name }) => name === maker)?.zone;
  const others = planes.filter(({ name }) => {
    const facts = machines[name]?.facts;
    // A machine that has yet to join may be wiped, or belong to another cluster.
    return name !== maker && (facts?.cluster === spec.name || facts?.adopted?.name === spec.name);
  });
  others.sort((a, b) => Number(a.zone === zone) - Number(b.zone === zone));
  return [...others.map(({ name }) => name), THIS_HOST];
}

interface Original extends StoredArchive {
  readonly machine: string;
  /** As written, with the fields that this release does not know. */
  readonly labelFile: Uint8Array;
}

async function readOriginal(ctx: Context, fleet: Fleet, name: string, machine: string): Promise<Original> {
  const path = `${fleet.spec.etcd.snapshots.directory}/${name}${LABEL_SUFFIX}`;
  const labelFile = await fleet.machine(machine).readFile(ctx, path);
  if (labelFile === undefined) throw new QuorateError('ARCHIVE_NOT_FOUND', `there is no ${path}`);
  return { name, machine, places: [machine], labelFile, label: parseLabel(Buffer.from(labelFile).toString(), path) };
}

/** The label comes last, and only for a copy with the right checksum: without a label, an archive does not count. */
async function copyTo(ctx: Context, fleet: Fleet, original: Original, place: string): Promise<void> {
  const { name, label, labelFile } = original;
  const { directory } = fleet.spec.etcd.snapshots;
  const remote = fleet.machine(place);
  const path = `${directory}/${label.archive}`;
  const args = [directory, label.archive, `${label.sizeBytes}`];
  const isPresent = (await runScript(ctx, remote, PREPARE_COPY_SCRIPT, args)).stdout.trim() === 'present';
  if (!isPresent) {
    await using scratch = await createScratchDir(workDir(), 'copied');
    await remote.upload(ctx, await fetchArchive(ctx, fleet, original, scratch.path), path, 0o600);
  }
  if (!(await isIntactOn(ctx, fleet, original, place))) {
    if (!isPresent) await remote.exec(ctx, ['rm', '-f', '--', path]);
    throw new QuorateError('ARCHIVE_DAMAGED', `${path} does not have the checksum of its label`);
  }
  const { machine, takenAt, archive, sizeBytes } = label;
  const record: SuccessfulBackup = { machine, takenAt, archive, sizeBytes };
  await remote.writeFiles(ctx, [
    { path: `${directory}/${name}${LABEL_SUFFIX}`, content: labelFile, mode: 0o600 },
    // For `status`, which does not read the directory: a network file system may never answer.
    { path: `${BACKUP_STATE_DIR}/copy.json`, content: `${JSON.stringify(record)}\n`, mode: 0o600 },
  ]);
}

/** No timer runs on this host, so each new copy removes the expired ones. */
async function copyHere(ctx: Context, fleet: Fleet, original: Original): Promise<void> {
  const { name: cluster, etcd } = fleet.spec;
  if (await isOperatorHost(ctx, fleet.machine(original.machine)))
    throw new QuorateError('BACKUP_FAILED', `quorate runs on ${original.machine} itself`);
  await mkdir(copiesDirectory(cluster), { recursive: true, mode: 0o700 });
  await fetchArchive(ctx, fleet, original, copiesDirectory(cluster));
  const cutoffMs = Date.parse(original.label.takenAt) - retentionSeconds(etcd.snapshots.retention) * 1000;
  const { archives } = mergeListings([{ place: THIS_HOST, listed: await listCopies(cluster) }], cluster);
  const clusterId = archives.find(({ name }) => name === original.name)?.clusterId;
  const expired = clusterId === undefined ? [] : await removableArchives(ctx, archives, clusterId, { cutoffMs });
  await removeCopies(
    cluster,
    expired.map(({ name }) => name),
  );
}

async function isInBucket(ctx: Context, fleet: Fleet, name: string): Promise<boolean> {
  if (fleet.spec.etcd.snapshots.s3 === undefined) return false;
  const { archives } = await listArchives(ctx, { ...fleet, controlPlanes: [] });
  return archives.some((archive) => archive.name === name && archive.places.includes(BUCKET));
}
