// Locks between processes of this host. A lock is a file that names its owner.
import { link, mkdir, readFile, rename, rm, writeFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import type { Context } from '../context.ts';
import { QuorateError } from '../errors.ts';
import { isProcessAlive, type ProcessIdentity, processIdentity } from '../processes/process.ts';
import { parseJson } from '../text.ts';
import { formatDuration, waitFor } from '../time/wait.ts';

interface Owner extends ProcessIdentity {
  /** Milliseconds since the epoch. */
  readonly since: number;
}

export type LockBusyPolicy = 'wait' | 'fail';

/** Longer than a cold build of everything on a slow machine. */
const DEADLINE_MS = 2 * 60 * 60_000;

/**
 * Runs `work` while holding the lock file. Replaces the lock of a dead process. If a live process holds it: waits and
 * names the owner, or throws LOCKED with `busy: 'fail'`. Throws WAIT_TIMED_OUT and ABORTED too.
 */
export async function withLock<T>(
  ctx: Context,
  path: string,
  what: string,
  work: () => Promise<T>,
  busy: LockBusyPolicy = 'wait',
): Promise<T> {
  await mkdir(dirname(path), { recursive: true });
  const claim = `${path}.${process.pid}.${Math.random().toString(36).slice(2)}`;
  const owner: Owner = { ...(await processIdentity(process.pid)), since: Date.now() };
  await writeFile(claim, JSON.stringify(owner));
  try {
    await take(ctx, claim, path, what, busy);
  } finally {
    await rm(claim, { force: true });
  }
  try {
    return await work();
  } finally {
    await rm(path, { force: true });
  }
}

async function take(ctx: Context, claim: string, path: string, what: string, busy: LockBusyPolicy): Promise<void> {
  const reason = await tryLock(claim, path);
  if (reason === true) return;
  if (busy === 'fail') throw new QuorateError('LOCKED', `${what} is in use: ${reason}`);
  await waitFor(ctx, { condition: `${what} is free`, deadlineMs: DEADLINE_MS, intervalMs: 300 }, () =>
    tryLock(claim, path),
  );
}

/** link(2) creates name and content at once, and fails if the name exists. */
async function tryLock(claim: string, path: string, isRetry = false): Promise<true | string> {
  try {
    await link(claim, path);
    return true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error;
  }
  const text = await readFile(path, 'utf8').catch(() => '');
  const owner = parseJson(text) as Owner | undefined;
  if (owner && (await isProcessAlive(owner))) {
    if (owner.pid === process.pid) return 'another step of this command holds the lock';
    const minutes = Math.floor((Date.now() - owner.since) / 60_000);
    const since = minutes === 0 ? 'less than a minute' : formatDuration(minutes * 60_000);
    return `process ${owner.pid} has held the lock for ${since}`;
  }
  await removeStale(path, text);
  return isRetry ? 'its last owner has exited' : tryLock(claim, path, true);
}

/** Moves the lock aside and checks what was moved: a live process may have replaced the dead lock meanwhile. */
async function removeStale(path: string, staleText: string): Promise<void> {
  const aside = `${path}.stale.${process.pid}`;
  try {
    await rename(path, aside);
  } catch {
    return;
  }
  if ((await readFile(aside, 'utf8').catch(() => '')) !== staleText) await link(aside, path).catch(() => {});
  await rm(aside, { force: true });
}
