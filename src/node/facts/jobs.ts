// Scheduled jobs that are retried, and that run on one machine at a time (jobs/job.sh). Timers that fire every few
// minutes or sooner need neither.
import { SCRIPTS_DIR } from '../paths.ts';

export const JOB_PATH = `${SCRIPTS_DIR}/job`;

/** A job's units are quorate-NAME.service and quorate-NAME.timer. */
export const JOB_NAMES = ['renew-certificates', 'backup', 'defragment-etcd'] as const;
export type JobName = (typeof JOB_NAMES)[number];

/** Seconds from the end of a failed attempt to the next one. */
export const RETRY_DELAYS_S: readonly number[] = [30, 60, 120, 600, 1800];
/** A job that was running at this many crashes of its machine may be their cause. */
export const MOST_INTERRUPTIONS = 3;

/** A job that has not succeeded since its last regular start. Times are ISO 8601. */
export interface JobRecord {
  /** Includes the first attempt, and one in progress. */
  readonly attempts: number;
  /** Absent if no attempt is left. */
  readonly retryAt?: string;
}

export function jobService(name: JobName): string {
  return `quorate-${name}.service`;
}

/** The Exec lines of a job's service. `prepare` runs without the lock. A full disk must not stop the job. */
export function jobCommands(name: JobName, command: string, prepare?: string): string {
  return [
    `ExecStartPre=-${JOB_PATH} begin ${name}`,
    ...(prepare === undefined ? [] : [`ExecStartPre=${prepare}`]),
    `ExecStart=${JOB_PATH} run ${name} ${command}`,
    `ExecStopPost=-${JOB_PATH} end ${name}`,
  ].join('\n');
}
