// Timeouts for etcd operations that grow with the database: hash, snapshot, restart. etcdctl's default is 5 s.
import { QUOTA_BACKEND_BYTES } from '../../node/control-plane/etcd.ts';

/** 10 MB/s: the slowest disk in etcd's "Hardware recommendations". */
const BYTES_PER_MS = 10_000;
/** For small databases and busy machines. */
const BASE_MS = 120_000;
/** Lets etcdctl time out first, because its error message is more useful. */
const GRACE_MS = 10_000;

/** Timeout for reading or writing a database once, in ms. The default assumes a full quota: 16 minutes. */
export function databaseDeadlineMs(bytes: number = QUOTA_BACKEND_BYTES): number {
  return BASE_MS + Math.ceil(bytes / BYTES_PER_MS);
}

/** The flag for etcdctl that belongs to LARGE_REQUEST_OPTIONS. */
export const LARGE_REQUEST_FLAG: string = `--command-timeout=${Math.ceil(databaseDeadlineMs() / 1000)}s`;
/** Options of Machine.exec and runCommand for a request that reads or writes the whole database. */
export const LARGE_REQUEST_OPTIONS: { readonly timeoutMs: number } = { timeoutMs: databaseDeadlineMs() + GRACE_MS };
