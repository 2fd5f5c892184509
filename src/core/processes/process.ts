// Identifies processes by their start, because process ids are reused. Linux has /proc for that, and macOS has ps.
import { execFile } from 'node:child_process';
import { createHash, randomUUID } from 'node:crypto';
import { existsSync } from 'node:fs';
import { mkdir, readFile, readlink, symlink } from 'node:fs/promises';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { stateDir } from '../files/paths.ts';

/** Unique across reboots and hosts. */
export interface ProcessIdentity {
  readonly pid: number;
  /** Clock ticks from boot to the start of the process (proc_pid_stat(5), field 22). From ps: `at`, and Unix time. */
  readonly startTicks: string;
  /** Without /proc, it identifies only the host. */
  readonly bootId: string;
  /** Process ids of another namespace, such as a container's, mean nothing here. */
  readonly pidNamespace: string;
}

interface ProcessStat {
  /** One letter: R, S, D, … */
  readonly state: string;
  readonly ppid: number;
  readonly startTicks: string;
}

/** Where this host describes its processes. Tests name others. */
export interface ProcessSources {
  readonly proc: string;
  readonly ps: string;
}

const HOST: ProcessSources = { proc: '/proc', ps: 'ps' };
/** USER_HZ: 100 on every supported architecture (sysconf(_SC_CLK_TCK)). */
const TICKS_PER_SECOND = 100;
/** `btime` of /proc/stat and the times of ps have whole seconds. */
const ROUNDING_MS = 1_000;
const FROM_PS = 'at';
/** The start of a live process that neither /proc nor ps describes. */
const UNKNOWN_START = 0;

/** Parses /proc/PID/stat. The second field, a name in brackets, may contain spaces and brackets. */
export function parseStat(text: string): ProcessStat {
  const fields = text.slice(text.lastIndexOf(')') + 2).split(' ');
  return { state: fields[0] ?? '', ppid: Number(fields[1]), startTicks: fields[19] ?? '' };
}

/** Throws if there is no such process. */
export async function processIdentity(pid: number, { proc, ps } = HOST): Promise<ProcessIdentity> {
  const bootId = await readBootId(proc);
  if (bootId !== undefined) {
    const { startTicks } = parseStat(await readFile(`${proc}/${pid}/stat`, 'utf8'));
    return { pid, startTicks, bootId, pidNamespace: await readlink(`${proc}/self/ns/pid`) };
  }
  const startMs = await startByPs(pid, ps);
  if (startMs === undefined) throw new Error(`there is no process ${pid}`);
  return { pid, startTicks: FROM_PS + startMs / 1000, bootId: await hostId(), pidNamespace: 'pid:[0]' };
}

/** A killed process that waits for its parent (a zombie) counts as dead. In doubt, a process is alive. */
export async function isProcessAlive(owner: Omit<ProcessIdentity, 'pidNamespace'>, sources = HOST): Promise<boolean> {
  const bootId = await readBootId(sources.proc);
  const isFromPs = owner.startTicks.startsWith(FROM_PS);
  if (bootId !== undefined && !isFromPs) {
    const now = await readLiveProcess(owner.pid, sources.proc);
    return now !== undefined && now.startTicks === owner.startTicks && bootId === owner.bootId;
  }
  const startMs = isFromPs ? Number(owner.startTicks.slice(FROM_PS.length)) * 1000 : UNKNOWN_START;
  return isStillRunning(owner.pid, startMs === UNKNOWN_START ? Number.POSITIVE_INFINITY : startMs, sources);
}

/** True if the process that had this pid at that time still runs. */
export async function isStillRunning(pid: number, atMs: number, { proc, ps } = HOST): Promise<boolean> {
  const startMs = (await readBootId(proc)) === undefined ? await startByPs(pid, ps) : await startByProc(pid, proc);
  return startMs !== undefined && startMs <= atMs + ROUNDING_MS;
}

/** Milliseconds since the Unix epoch. Undefined for a dead process. */
async function startByProc(pid: number, proc: string): Promise<number | undefined> {
  const live = await readLiveProcess(pid, proc);
  if (live === undefined) return undefined;
  const bootSeconds = Number(/^btime (\d+)$/m.exec(await readFile(`${proc}/stat`, 'utf8'))?.[1]);
  return (bootSeconds + Number(live.startTicks) / TICKS_PER_SECOND) * 1000;
}

/** The same from ps. BusyBox's ps has no such column. */
async function startByPs(pid: number, ps: string): Promise<number | undefined> {
  if (!hasProcess(pid)) return undefined;
  const env = { PATH: process.env.PATH, LC_ALL: 'C', TZ: 'UTC' };
  const asked = promisify(execFile)(ps, ['-o', 'stat=', '-o', 'lstart=', '-p', String(pid)], { env });
  const [, state = '', start = ''] = /^\s*(\S+)\s+(.+)/.exec((await asked.catch(() => undefined))?.stdout ?? '') ?? [];
  return state.startsWith('Z') ? undefined : Date.parse(`${start.trim()} UTC`) || UNKNOWN_START;
}

function hasProcess(pid: number): boolean {
  // Zero and negative ids address groups of processes.
  if (!(pid > 0)) return false;
  try {
    return process.kill(pid, 0);
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'EPERM';
  }
}

async function readLiveProcess(pid: number, proc: string): Promise<ProcessStat | undefined> {
  const text = await readUnlessGone(`${proc}/${pid}/stat`);
  const stat = text === undefined ? undefined : parseStat(text);
  // Zombie or dead.
  return stat?.state === 'Z' || stat?.state === 'X' ? undefined : stat;
}

/** Undefined without /proc. */
async function readBootId(proc: string): Promise<string | undefined> {
  return (await readUnlessGone(`${proc}/sys/kernel/random/boot_id`))?.trim();
}

async function readUnlessGone(path: string): Promise<string | undefined> {
  try {
    return await readFile(path, 'utf8');
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    // ESRCH: it exited between open and read. Other errors say nothing about the process.
    if (code === 'ENOENT' || code === 'ESRCH') return undefined;
    throw error;
  }
}

/** Laptops share names, and hosts share home directories, so the id has the name and a random part. */
async function hostId(): Promise<string> {
  const path = join(stateDir(), 'host-id');
  await mkdir(stateDir(), { recursive: true });
  // A link gets its name and its content at once, so that the first of two processes wins.
  await symlink(randomUUID(), path).catch(() => {});
  const identity = `${hostname()} ${await readlink(path)}`;
  return createHash('sha256').update(identity).digest('hex').slice(0, 36);
}

/** False on macOS, and on a Linux that hides /proc. */
export function hasProcFilesystem(): boolean {
  return existsSync(`${HOST.proc}/self/stat`);
}
