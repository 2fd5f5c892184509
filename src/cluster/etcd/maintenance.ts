// Keeps etcd's database small: compaction, and clearing the NOSPACE alarm.
import type { Context } from '../../core/context.ts';
import { QuorateError } from '../../core/errors.ts';
import { lastLine } from '../../core/text.ts';
import type { Machine } from '../../machines/machine.ts';
import { LARGE_REQUEST_FLAG, LARGE_REQUEST_OPTIONS } from './deadline.ts';
import { etcdctl } from './etcdctl.ts';

const TIMEOUT = { timeoutMs: 20_000 };

/** Written and deleted to test writes. Kubernetes uses only keys under /registry. */
const WRITE_CHECK_KEY = '/quorate/write-check';

/**
 * Compacts all revisions before `revision`, and waits until their space is free. Returns false if they were already
 * compacted (the API server does that every five minutes). Throws COMMAND_FAILED with etcd's message.
 */
export async function compactTo(ctx: Context, via: Machine, revision: number): Promise<boolean> {
  const argv = etcdctl(LARGE_REQUEST_FLAG, 'compaction', '--physical', String(revision));
  const result = await via.exec(ctx, argv, { ...LARGE_REQUEST_OPTIONS, allowFailure: true });
  if (result.exitCode === 0) return true;
  if (/required revision has been compacted/.test(result.stderr)) return false;
  throw new QuorateError(
    'COMMAND_FAILED',
    `cannot compact etcd on ${via.name} to revision ${revision}: ${lastLine(result.stderr)}`,
  );
}

/** Clears all alarms. An alarm returns with the next write unless its cause was fixed. */
export async function disarmAlarms(ctx: Context, via: Machine): Promise<void> {
  await via.exec(ctx, etcdctl('alarm', 'disarm'), TIMEOUT);
}

/** Writes and deletes a test key. Throws ETCD_ALARMED with etcd's message if the write is refused. */
export async function checkWrite(ctx: Context, via: Machine): Promise<void> {
  for (const words of [
    ['put', WRITE_CHECK_KEY, new Date().toISOString()],
    ['del', WRITE_CHECK_KEY],
  ]) {
    const result = await via.exec(ctx, etcdctl(...words), { ...TIMEOUT, allowFailure: true });
    if (result.exitCode === 0) continue;
    throw new QuorateError('ETCD_ALARMED', `etcd still refuses writes: ${lastLine(result.stderr)}`);
  }
}
