// Only real processes have a /proc: these tests start some of their own.
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { isProcessAlive, isStillRunning, parseStat, processIdentity } from '../../../../src/core/processes/process.ts';
import { eventually } from '../../../helpers/eventually.ts';

let parent: ChildProcess | undefined;
afterEach(() => {
  parent?.kill('SIGKILL');
  parent = undefined;
});

/** A process that exits when its standard input closes, under a parent that never reaps it. */
async function startZombie(): Promise<number> {
  parent = spawn('sh', ['-c', 'exec 3<&0; cat <&3 >/dev/null & echo $!; exec sleep 600'], {
    stdio: ['pipe', 'pipe', 'ignore'],
  });
  if (parent.stdout === null) throw new Error('no standard output');
  const [line] = await once(parent.stdout, 'data');
  // The shell still reaps its children, until it has become sleep.
  await eventually(async () => expect(readFileSync(`/proc/${parent?.pid}/comm`, 'utf8')).toBe('sleep\n'));
  return Number(String(line));
}

describe('a process', () => {
  it('is known by its start and its boot', async () => {
    const own = await processIdentity(process.pid);
    expect(await isProcessAlive(own)).toBe(true);
    expect(await isProcessAlive({ ...own, startTicks: String(Number(own.startTicks) - 1) })).toBe(false);
    expect(await isProcessAlive({ ...own, bootId: '0a4c2f6e-0000-4000-8000-000000000000' })).toBe(false);
  });

  it('still runs when it had its pid at that moment', async () => {
    expect(await isStillRunning(process.pid, Date.now())).toBe(true);
    expect(await isStillRunning(process.pid, Date.now() - 86_400_000)).toBe(false);
  });

  it('is dead from the moment it ends, whether or not its parent has noticed', async () => {
    const pid = await startZombie();
    const identity = await processIdentity(pid);
    expect(await isProcessAlive(identity)).toBe(true);
    parent?.stdin?.end();
    await eventually(async () => expect(await isProcessAlive(identity)).toBe(false));
    expect(await isStillRunning(pid, Date.now())).toBe(false);
    // The zombie is still in /proc.
    expect(await processIdentity(pid)).toEqual(identity);
  });

  it('counts as dead and has no identity if it never existed', async () => {
    const own = await processIdentity(process.pid);
    // Beyond PID_MAX_LIMIT, 2^22 (proc_sys_kernel(5)).
    const pid = 2 ** 22 + 1;
    expect(await isProcessAlive({ ...own, pid })).toBe(false);
    expect(await isStillRunning(pid, Date.now())).toBe(false);
    await expect(processIdentity(pid)).rejects.toMatchObject({ code: 'ENOENT' });
  });

  it('may have a name with brackets and spaces', () => {
    const fields = ['S', '77', ...Array.from({ length: 17 }, () => '0'), '4242', '0'];
    expect(parseStat(`12 (a) b) ${fields.join(' ')}`)).toEqual({ state: 'S', ppid: 77, startTicks: '4242' });
  });
});

describe('without /proc', () => {
  const withPs = { proc: '/nonexistent', ps: 'ps' };
  const withNothing = { ...withPs, ps: '/nonexistent' };
  beforeEach(() => {
    const directory = mkdtempSync(join(tmpdir(), 'quorate-process-'));
    vi.stubEnv('QUORATE_STATE_DIR', directory);
    return () => {
      vi.unstubAllEnvs();
      rmSync(directory, { recursive: true });
    };
  });

  it('ps tells a process from a later one with its pid, and from a zombie', async () => {
    const pid = await startZombie();
    const identity = await processIdentity(pid, withPs);
    expect(await isProcessAlive(identity, withPs)).toBe(true);
    expect(await isProcessAlive({ ...identity, startTicks: 'at1000000000' }, withPs)).toBe(false);
    parent?.stdin?.end();
    await eventually(async () => expect(await isProcessAlive(identity, withPs)).toBe(false));
  });

  it('a process is alive until its pid is gone, however it was identified', async () => {
    const child = spawn('sleep', ['600']);
    parent = child;
    const all = [undefined, withPs, withNothing];
    const identities = await Promise.all(all.map((sources) => processIdentity(child.pid ?? 0, sources)));
    const verdicts = () => Promise.all(identities.flatMap((one) => all.map((sources) => isProcessAlive(one, sources))));
    expect(new Set(await verdicts())).toEqual(new Set([true]));
    child.kill();
    await once(child, 'exit');
    expect(new Set(await verdicts())).toEqual(new Set([false]));
  });

  it('two hosts of one name differ, so that neither takes the operator lock of the other for dead', async () => {
    const hostId = async () => (await processIdentity(process.pid, withPs)).bootId;
    const first = await hostId();
    expect(await hostId()).toBe(first);
    vi.stubEnv('QUORATE_STATE_DIR', join(process.env.QUORATE_STATE_DIR ?? '', 'other'));
    expect(await hostId()).not.toBe(first);
  });
});
