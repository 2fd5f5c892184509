// Identifies processes by /proc, because process ids are reused.
import { readFile, readlink } from 'node:fs/promises';

/** Unique across reboots and hosts. */
export interface ProcessIdentity {
  readonly pid: number;
  /** Clock ticks from boot to the start of the process (proc_pid_stat(5), field 22). */
  readonly startTicks: string;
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

/** USER_HZ: 100 on every supported architecture (sysconf(_SC_CLK_TCK)). */
const TICKS_PER_SECOND = 100;
/** `btime` of /proc/stat has whole seconds. */
const ROUNDING_MS = 1_000;

/** Parses /proc/PID/stat. The second field, a name in brackets, may contain spaces and brackets. */
export function parseStat(text: string): ProcessStat {
  const fields = text.slice(text.lastIndexOf(')') + 2).split(' ');
  return { state: fields[0] ?? '', ppid: Number(fields[1]), startTicks: fields[19] ?? '' };
}

/** Throws if there is no such process. */
export async function processIdentity(pid: number): Promise<ProcessIdentity> {
  const { startTicks } = parseStat(await readFile(`/proc/${pid}/stat`, 'utf8'));
  return { pid, startTicks, bootId: await readBootId(), pidNamespace: await readlink('/proc/self/ns/pid') };
}

/** A killed process that waits for its parent (a zombie) counts as dead. */
export async function isProcessAlive(owner: Omit<ProcessIdentity, 'pidNamespace'>): Promise<boolean> {
  const now = await readLiveProcess(owner.pid);
  return now !== undefined && now.startTicks === owner.startTicks && (await readBootId()) === owner.bootId;
}

/** True if the process that had this pid at that time still runs. */
export async function isStillRunning(pid: number, atMs: number): Promise<boolean> {
  const own = await readLiveProcess(pid);
  if (own === undefined) return false;
  const bootSeconds = Number(/^btime (\d+)$/m.exec(await readFile('/proc/stat', 'utf8'))?.[1]);
  return (bootSeconds + Number(own.startTicks) / TICKS_PER_SECOND) * 1000 <= atMs + ROUNDING_MS;
}

async function readLiveProcess(pid: number): Promise<ProcessStat | undefined> {
  try {
    const stat = parseStat(await readFile(`/proc/${pid}/stat`, 'utf8'));
    // Zombie or dead.
    return stat.state === 'Z' || stat.state === 'X' ? undefined : stat;
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    // ESRCH: it exited between open and read. Other errors say nothing about the process.
    if (code === 'ENOENT' || code === 'ESRCH') return undefined;
    throw error;
  }
}

async function readBootId(): Promise<string> {
  return (await readFile('/proc/sys/kernel/random/boot_id', 'utf8')).trim();
}
