// Private temporary directories. If a process is killed, the next one removes its directories and programs.
import { randomBytes } from 'node:crypto';
import { type DisposableTempDir, mkdir, readdir, readFile, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { isProcessAlive, parseStat, processIdentity } from '../processes/process.ts';
import { scaled } from '../time/time-factor.ts';

/** The suffix of files that name a process (processes/background.ts writes them). */
export const PROCESS_SUFFIX = '.process';

/** SIGKILL works within moments, unless the disk hangs. */
const KILL_WAIT_MS = 5_000;
const KILL_POLL_MS = 20;

/**
 * Creates a directory below `parent` with mode 0700. First removes what dead processes left there under the same
 * `kind` (a word). The name contains the owner, so the directory is never unowned. `remove` is idempotent.
 */
export async function createScratchDir(parent: string, kind: string): Promise<DisposableTempDir> {
  await mkdir(parent, { recursive: true, mode: 0o700 });
  await removeStaleScratchDirs(parent, kind);
  const { pid, startTicks, bootId, pidNamespace } = await processIdentity(process.pid);
  const namespace = /\d+/.exec(pidNamespace)?.[0] ?? '0';
  const name = [kind, pid, startTicks, bootId, namespace, randomBytes(4).toString('hex')].join('.');
  const path = join(parent, name);
  await mkdir(path, { mode: 0o700 });
  const remove = () => rm(path, { recursive: true, force: true });
  return { path, remove, [Symbol.asyncDispose]: remove };
}

/** Removes the directories of dead processes. Without `kind`: of every kind. */
export async function removeStaleScratchDirs(parent: string, kind?: string): Promise<void> {
  for (const name of await readdir(parent).catch(() => [])) {
    const [word, pid, startTicks = '', bootId = '', namespace = ''] = name.split('.');
    if (word !== (kind ?? word) || !/^\d+$/.test(pid ?? '') || namespace === '') continue;
    const own = await processIdentity(process.pid);
    // Cannot tell whether a process in another PID namespace is alive.
    if (bootId === own.bootId && !own.pidNamespace.includes(`[${namespace}]`)) continue;
    if (await isProcessAlive({ pid: Number(pid), startTicks, bootId })) continue;
    const path = join(parent, name);
    await killRecordedProcesses(path);
    await rm(path, { recursive: true, force: true });
  }
}

/** Kills the processes that the files of a directory name, and waits until they are gone. */
export async function killRecordedProcesses(directory: string): Promise<void> {
  const files = (await readdir(directory).catch(() => [])).filter((name) => name.endsWith(PROCESS_SUFFIX));
  for (const file of files) {
    const identity = parseProcessFile(await readFile(join(directory, file), 'utf8').catch(() => ''));
    if (identity === undefined) continue;
    const end = Date.now() + scaled(KILL_WAIT_MS);
    while ((await isProcessAlive(identity)) && Date.now() < end) {
      try {
        process.kill(identity.pid, 'SIGKILL');
      } catch {
        break;
      }
      await new Promise((resolve) => setTimeout(resolve, KILL_POLL_MS));
    }
  }
}

/** The first line is the boot id, the second the content of /proc/PID/stat. Undefined for other texts. */
export function parseProcessFile(text: string): { pid: number; startTicks: string; bootId: string } | undefined {
  const [bootId = '', line = ''] = text.split('\n');
  const pid = Number.parseInt(line, 10);
  const { startTicks } = parseStat(line);
  return pid > 1 && /^\d+$/.test(startTicks) && bootId.length === 36 ? { pid, startTicks, bootId } : undefined;
}

/** Undefined if there is no such file. */
export async function fileSize(path: string): Promise<number | undefined> {
  return (await stat(path).catch(() => undefined))?.size;
}
