// Finds the supervisor (systemd-nspawn) and the init process of a machine.
import { readdir } from 'node:fs/promises';
import { readTextOrUndefined } from '../../core/files/file.ts';
import { isProcessAlive, type ProcessIdentity, parseStat } from '../../core/processes/process.ts';

type Supervisor = Omit<ProcessIdentity, 'pidNamespace'>;

/** Parses `pid starttime boot-id`. Undefined for any other text. */
export function parseSupervisor(text: string): Supervisor | undefined {
  const match = /^([1-9]\d*) (\d+) ([0-9a-f-]{36})\n?$/.exec(text);
  if (!match) return undefined;
  const [, pid = '', startTicks = '', bootId = ''] = match;
  return { pid: Number(pid), startTicks, bootId };
}

/** Undefined if the process of the file has exited. */
export async function liveSupervisor(file: string): Promise<Supervisor | undefined> {
  const recorded = parseSupervisor((await readTextOrUndefined(file)) ?? '');
  return recorded !== undefined && (await isProcessAlive(recorded)) ? recorded : undefined;
}

/** The machine's init; undefined until init starts. Until then that process is systemd-nspawn, in this host's root. */
export async function findInitPid(supervisor: Supervisor): Promise<number | undefined> {
  for (const pid of await childrenOf(supervisor.pid))
    if (isInit((await readTextOrUndefined(`/proc/${pid}/status`)) ?? '')) return pid;
  return undefined;
}

/** From /proc/PID/status: alive, process 1 of an inner namespace, and the init program. */
export function isInit(status: string): boolean {
  const field = (name: string) => new RegExp(`^${name}:\\s+(.*)$`, 'm').exec(status)?.[1] ?? '';
  const ids = field('NSpid').split(/\s+/);
  return (
    ids.length > 1 && ids.at(-1) === '1' && /^(systemd|init)$/.test(field('Name')) && !/^[ZX]/.test(field('State'))
  );
}

async function childrenOf(pid: number): Promise<readonly number[]> {
  // Needs CONFIG_PROC_CHILDREN.
  const listed = await readTextOrUndefined(`/proc/${pid}/task/${pid}/children`);
  if (listed !== undefined)
    return listed
      .split(' ')
      .filter((word) => word.trim() !== '')
      .map(Number);
  const children: number[] = [];
  for (const name of await readdir('/proc')) {
    if (!/^\d+$/.test(name)) continue;
    const text = await readTextOrUndefined(`/proc/${name}/stat`);
    if (text !== undefined && parseStat(text).ppid === pid) children.push(Number(name));
  }
  return children;
}
