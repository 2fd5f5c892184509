// Combines the backup results of all control planes.

import { BACKUP_SERVICE } from '../../node/backup-units.ts';
import type { BackupState, MachineFacts, RehearsalState } from '../../node/facts.ts';
import { RECIPIENTS_PATH } from '../../node/paths.ts';
import { type ClusterSpec, controlPlanes } from '../../spec/types.ts';

export type MachineObservations = Readonly<Record<string, { readonly facts?: MachineFacts } | undefined>>;

export interface SuccessfulBackup {
  readonly machine: string;
  /** When its snapshot was taken, ISO 8601. */
  readonly takenAt: string;
  readonly archive: string;
  readonly sizeBytes: number;
}

/** A machine whose last attempt failed. */
export interface FailedBackup {
  readonly machine: string;
  /** ISO 8601; absent if the attempt ended before it could record its time. */
  readonly at?: string;
  readonly error: string;
}

/** Unreachable machines are left out. */
export interface ClusterBackups {
  /** The newest backup of any control plane. */
  readonly newest?: SuccessfulBackup;
  readonly failures: readonly FailedBackup[];
  /** Control planes with a backup in progress. */
  readonly running: readonly string[];
  /** When the first backup could have been made, milliseconds since the Unix epoch. */
  readonly sinceMs?: number;
  readonly rehearsal?: RehearsalState;
}

/** The unit and its state file are read at different moments, and the file is written after the unit starts. */
const RACE_MS = 30_000;

export function clusterBackups(spec: ClusterSpec, machines: MachineObservations, nowMs: number): ClusterBackups {
  const seen = controlPlanes(spec).flatMap(({ name }) => {
    const facts = machines[name]?.facts;
    return facts === undefined ? [] : [{ name, facts }];
  });
  const newest = latest(
    seen.flatMap(({ name, facts }) => madeBy(name, facts.backup)),
    ({ takenAt }) => takenAt,
  );
  const rehearsal = latest(
    seen.flatMap(({ facts }) => facts.rehearsal ?? []),
    ({ at }) => at,
  );
  const since = seen.flatMap(({ facts }) => facts.files[RECIPIENTS_PATH]?.mtimeMs ?? []);
  const failures = seen.flatMap(({ name, facts }) => failureOf(name, facts, nowMs));
  const hasFailed = new Set(failures.map(({ machine }) => machine));
  return {
    newest,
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

function failureOf(machine: string, { backup, units }: MachineFacts, nowMs: number): FailedBackup[] {
  const unit = units[BACKUP_SERVICE]?.state ?? 'inactive';
  const at = backup === undefined ? {} : { at: backup.lastAttempt };
  if (backup?.outcome === 'failed') return [{ machine, ...at, error: backup.error ?? 'no reason was recorded' }];
  if (unit === 'failed') return [{ machine, ...at, error: `${BACKUP_SERVICE} failed without recording a reason` }];
  const isOver = backup?.outcome === 'running' && unit === 'inactive';
  if (!isOver || nowMs - Date.parse(backup.lastAttempt) < RACE_MS) return [];
  return [{ machine, ...at, error: 'the backup was interrupted: the machine lost power, or was killed' }];
}
