// What a machine does about a scheduled job that has not succeeded.
import { count } from '../../core/terminal/format.ts';
import type { MachineFacts } from '../../node/facts/facts.ts';
import { type JobName, jobService } from '../../node/facts/jobs.ts';

export interface JobRetry {
  /** exhausted: the job runs again only at its next scheduled time. */
  readonly state: 'running' | 'pending' | 'exhausted';
  readonly attempts: number;
  /** Of a pending retry, ISO 8601. It then still waits for etcd, for an operator and for other machines. */
  readonly notBefore?: string;
}

export function retryOf(name: JobName, { jobs, units }: MachineFacts): JobRetry | undefined {
  const record = jobs?.[name];
  if (record === undefined) return undefined;
  const { attempts, retryAt } = record;
  const unit = units[jobService(name)]?.state;
  if (unit === 'activating' || unit === 'deactivating') return { state: 'running', attempts };
  return retryAt === undefined ? { state: 'exhausted', attempts } : { state: 'pending', attempts, notBefore: retryAt };
}

/** An error, with what happens next. */
export function withRetry({ error, retry }: { readonly error: string; readonly retry?: JobRetry }): string {
  if (retry === undefined) return error;
  const next = {
    running: `attempt ${retry.attempts} is in progress`,
    pending: `attempt ${retry.attempts + 1} is due at ${retry.notBefore}`,
    exhausted: `no more retries after ${count(retry.attempts, 'attempt')}`,
  };
  return `${error} (${next[retry.state]})`;
}
