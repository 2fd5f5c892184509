// Combines the backup results of all control planes.

import type { BackupState, MachineFacts, RehearsalState, SuccessfulBackup } from '../../node/facts/facts.ts';
import { bucketUrl } from '../../node/jobs/backup.ts';
import { BACKUP_SERVICE } from '../../node/jobs/backup-units.ts';
import { RECIPIENTS_PATH } from '../../node/paths.ts';
import { retentionSeconds } from '../../spec/syntax.ts';
import { type ClusterSpec, controlPlanes } from '../../spec/types.ts';
import { type JobRetry, retryOf } from './job-retries.ts';

export type MachineObservations = Readonly<Record<string, { readonly facts?: MachineFacts } | undefined>>;

/** A machine whose last attempt failed. */
export interface FailedBackup {
  readonly machine: string;
  /** ISO 8601; absent if the attempt ended before it could record its time. */
  readonly at?: string;
  readonly error: string;
  /** Absent if the machine does not retry by itself, as before the first `up` of this release. */
  readonly retry?: JobRetry;
}

export interface ClusterBackups {
  /** Control planes that could not be read. The other fields say nothing about them. */
  readonly unread: readonly string[];
  /** The newest backup that a control plane has made, or has a copy of. */
  readonly newest?: SuccessfulBackup;
  /** The control planes that were read and have it. */
  readonly holders: readonly string[];
  /** Its maker has uploaded it to the bucket that cluster.yaml names now. */
  readonly isUploaded: boolean;
  readonly failures: readonly FailedBackup[];
  /** Control planes with a backup in progress. */
  readonly running: readonly string[];
  /** When the first backup could have been made, milliseconds since the Unix epoch. */
  readonly sinceMs?: number;
  readonly rehearsal?: RehearsalState;
}

/** The unit and its state file are read at different moments, and the file is written after the unit starts. */
const RACE_MS = 30_000;
const INTERRUPTED = 'the backup was interrupted: the machine lost power, or was killed';

export function clusterBackups(spec: ClusterSpec, machines: MachineObservations, nowMs: number): ClusterBackups {
  const seen = controlPlanes(spec).flatMap(({ name }) => {
    const facts = machines[name]?.facts;
    return facts === undefined ? [] : [{ name, facts }];
  });
  const { s3 } = spec.etcd.snapshots;
  const uploaded = seen.flatMap(({ facts: { backup } }) =>
    s3 !== undefined && backup?.uploadedTo === bucketUrl(s3) ? [backup.archive] : [],
  );
  const recorded = seen.flatMap(({ name, facts }) =>
    [...madeBy(name, facts.backup), ...(facts.backupCopy ? [facts.backupCopy] : [])].map((backup) => ({
      name,
      backup,
      isKept: !facts.missingBackups?.includes(backup.archive),
    })),
  );
  const existing = recorded.filter(({ backup, isKept }) => isKept || uploaded.includes(backup.archive));
  const newest = latest(existing, ({ backup }) => backup.takenAt)?.backup;
  const rehearsal = latest(
    seen.flatMap(({ facts }) => facts.rehearsal ?? []),
    ({ at }) => at,
  );
  const since = seen.flatMap(({ facts }) => facts.files[RECIPIENTS_PATH]?.mtimeMs ?? []);
  const failures = seen.flatMap(({ name, facts }) => {
    const retry = retryOf('backup', facts);
    return failureOf(name, facts, nowMs).map((failure) => ({ ...failure, ...(retry && { retry }) }));
  });
  const hasFailed = new Set(failures.map(({ machine }) => machine));
  return {
    unread: controlPlanes(spec).flatMap(({ name }) => (machines[name]?.facts === undefined ? [name] : [])),
    newest,
    holders: recorded.flatMap(({ name, backup, isKept }) =>
      isKept && backup.archive === newest?.archive ? [name] : [],
    ),
    isUploaded: newest !== undefined && uploaded.includes(newest.archive),
    failures,
    running: seen.flatMap(({ name, facts }) =>
      facts.backup?.outcome === 'running' && !hasFailed.has(name) ? [name] : [],
    ),
    ...(since.length === 0 ? {} : { sinceMs: Math.min(...since) }),
    rehearsal,
  };
}

function latest<T>(items: readonly T[], momentOf: (item: T) => string): T | undefined {
  return [...items].sort((a, b) => Date.parse(momentOf(b)) - Date.parse(momentOf(a)))[0];
}

function madeBy(machine: string, state: BackupState | undefined): SuccessfulBackup[] {
  if (state?.lastSuccess === undefined || state.archive === undefined) return [];
  return [{ machine, takenAt: state.lastSuccess, archive: state.archive, sizeBytes: state.sizeBytes ?? 0 }];
}

/** A warning, for as long as the machine lacks a backup that the retention would have kept. */
export function earlyRemoval(
  spec: ClusterSpec,
  machine: string,
  state: BackupState | undefined,
  nowMs: number,
): string | undefined {
  const { retention } = spec.etcd.snapshots;
  const upTo = state?.removedUpTo;
  if (upTo === undefined || nowMs - Date.parse(upTo) > retentionSeconds(retention) * 1000) return undefined;
  return `${machine} was short of disk space, and removed its backups up to ${upTo} before their retention of ${retention} had ended`;
}

function failureOf(machine: string, { backup, units, jobs }: MachineFacts, nowMs: number): FailedBackup[] {
  const unit = units[BACKUP_SERVICE]?.state ?? 'inactive';
  const at = backup === undefined ? {} : { at: backup.lastAttempt };
  if (backup?.outcome === 'failed') return [{ machine, ...at, error: backup.error ?? 'no reason was recorded' }];
  if (unit === 'failed') return [{ machine, ...at, error: `${BACKUP_SERVICE} failed without recording a reason` }];
  if (backup?.outcome !== 'running') return [];
  // A failure stands until a retry has succeeded.
  const isRetried = backup.isRetry === true || (jobs?.backup?.attempts ?? 0) > 1;
  if (unit !== 'inactive') return isRetried ? [{ machine, ...at, error: backup.error ?? INTERRUPTED }] : [];
  return isRetried || nowMs - Date.parse(backup.lastAttempt) >= RACE_MS ? [{ machine, ...at, error: INTERRUPTED }] : [];
}
