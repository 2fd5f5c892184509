// Retries of scheduled jobs and their lock: three machines with the real `job` script, and a real etcd.
import { once } from 'node:events';
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { dirname, join } from 'node:path';
import { execa, type ResultPromise } from 'execa';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { rehearsalPrograms } from '../../src/artifacts/catalog.ts';
import { pullArtifacts } from '../../src/artifacts/pull.ts';
import { silentContext } from '../../src/core/context.ts';
import { JOB_NAMES, RETRY_DELAYS_S } from '../../src/node/facts/jobs.ts';
import { JOBS_DIR, OPERATOR_LOCK_PATH } from '../../src/node/paths.ts';
import { DEFAULT_KUBERNETES_VERSION } from '../../src/spec/versions/releases.ts';
import { useDirectory } from '../helpers/system/directory.ts';
import { until } from '../support/wait.ts';
import { JobMachine } from './jobs/machine.ts';

const programs = rehearsalPrograms(DEFAULT_KUBERNETES_VERSION).filter(({ name }) => /^etcd(ctl)?$/.test(name));
const cached = await pullArtifacts(silentContext(), programs);
const pathOf = (name: string) => cached.find(({ artifact }) => artifact.name === name)?.path ?? expect.fail(name);

const dir = useDirectory();
let url: string;
let etcd: ResultPromise<{ reject: false }>;
let [cp1, cp2, cp3] = [] as unknown as [JobMachine, JobMachine, JobMachine];

async function freeUrl(): Promise<string> {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  await once(server.close(), 'close');
  return `http://127.0.0.1:${port}`;
}

const etcdctl = async (...args: readonly string[]) =>
  (await execa(pathOf('etcdctl'), [`--endpoints=${url}`, ...args])).stdout;

async function startEtcd(): Promise<void> {
  const urls = [`--listen-client-urls=${url}`, `--advertise-client-urls=${url}`];
  const flags = [`--data-dir=${dir}/etcd`, `--listen-peer-urls=${await freeUrl()}`, '--log-level=error', ...urls];
  etcd = execa(pathOf('etcd'), flags, { reject: false });
  await until('etcd serves', () => etcdctl('endpoint', 'health'));
}

async function stopEtcd(): Promise<void> {
  etcd.kill('SIGKILL');
  await etcd;
}

const leases = async () => (await etcdctl('lease', 'list')).split('\n').slice(1);
const log = () => (existsSync(join(dir, 'log')) ? readFileSync(join(dir, 'log'), 'utf8').trim().split('\n') : []);
const clearLog = () => rmSync(join(dir, 'log'), { force: true });
const untilLogged = (line: string) => until(line, async () => log().includes(line));
const untilPrinted = (machine: JobMachine, text: string) => until(text, async () => machine.output.includes(text));

beforeEach(async () => {
  url = await freeUrl();
  await startEtcd();
  const machine = (name: string) => new JobMachine(dir, name, { url, tools: dirname(pathOf('etcdctl')) });
  [cp1, cp2, cp3] = [machine('cp1'), machine('cp2'), machine('cp3')];
});
afterEach(async () => {
  for (const machine of [cp1, cp2, cp3]) machine.cutPower();
  await stopEtcd();
});

describe('a job', () => {
  it.each(JOB_NAMES)('%s is retried after a passing fault, and then leaves nothing', async (job) => {
    await cp1.failOnce(job);
    await cp1.tick();
    await cp1.tick();
    expect(log()).toEqual(['cp1 begins', 'cp1 ends', 'cp1 begins a retry', 'cp1 ends']);
    expect([cp1.record(job), await leases()]).toEqual([undefined, []]);
  });

  it('with a lasting fault is retried five times, with growing delays and across reboots, until its next start', async () => {
    cp1.put('fault');
    let beforeMs = Date.now();
    expect(await cp1.startByTimer('backup')).toBe(1);
    for (const delay of RETRY_DELAYS_S) {
      const dueMs = Date.parse(cp1.record('backup')?.retryAt ?? '');
      expect(dueMs).toBeGreaterThan(beforeMs + (delay - 1) * 1000);
      expect(dueMs).toBeLessThanOrEqual(Date.now() + delay * 1000);
      cp1.cutPower();
      cp1.makeDue('backup');
      beforeMs = Date.now();
      await cp1.tick();
    }
    await cp1.tick();
    expect(log().filter((line) => line.includes('begins'))).toHaveLength(6);
    expect(cp1.record('backup')).toEqual({ attempts: 6, interruptions: 0 });
    await cp1.startByTimer('backup');
    expect(cp1.record('backup')).toMatchObject({ attempts: 1, retryAt: expect.any(String) });
  });

  it('that kills its machine runs three times', async () => {
    cp1.put('hold');
    for (const attempt of [1, 2, 3]) {
      const running = attempt === 1 ? cp1.startByTimer('backup') : cp1.tick();
      await until('the job runs', async () => log().length === attempt);
      cp1.cutPower();
      await running;
      for (const lease of await leases()) await etcdctl('lease', 'revoke', lease);
      cp1.makeDue('backup');
    }
    cp1.remove('hold');
    await cp1.tick();
    expect(log()).toEqual(['cp1 begins', 'cp1 begins a retry', 'cp1 begins a retry']);
  });

  it('runs, but is not retried, if its attempts cannot be counted', async () => {
    await cp1.failOnce('backup');
    cp1.put(`${JOBS_DIR}/.backup.new/in-the-way`);
    expect(await cp1.tick()).toBe(1);
    expect(log()).toHaveLength(2);
    expect(await cp1.start('backup')).toBe(0);
  });

  it('is retried when it is due, or after the clock was set back', async () => {
    await cp1.failOnce('backup');
    cp1.makeDue('backup', new Date(Date.now() + 1_700_000).toISOString().replace(/\.\d+/, ''));
    await cp1.tick();
    expect(log()).toHaveLength(2);
    cp1.makeDue('backup', '2100-01-01T00:00:00Z');
    await cp1.tick();
    expect(log()).toHaveLength(4);
  });

  it.each([
    ['an operator changes the cluster', OPERATOR_LOCK_PATH],
    ['its timer is stopped', 'run/quorate-backup.timer.stopped'],
  ])('loses no attempt while %s', async (_what, path) => {
    await cp1.failOnce('backup');
    cp1.put(path, 'id\nalice\n');
    await cp1.tick();
    expect(cp1.record('backup')).toMatchObject({ attempts: 1 });
    cp1.remove(path);
    await cp1.tick();
    expect(cp1.record('backup')).toBeUndefined();
  });
});

describe('without etcd', () => {
  it('a regular run goes ahead, and its retry waits', async () => {
    await stopEtcd();
    await cp1.failOnce('backup');
    await cp1.tick();
    expect(log()).toEqual(['cp1 begins', 'cp1 ends']);
    expect(cp1.record('backup')).toMatchObject({ attempts: 1 });
    await startEtcd();
    await cp1.tick();
    expect(cp1.record('backup')).toBeUndefined();
  });

  it('a renewal is retried only where a key does not match its certificate', async () => {
    for (const machine of [cp1, cp2]) await machine.failOnce('renew-certificates');
    clearLog();
    await stopEtcd();
    cp2.put('wrong-key');
    await Promise.all([cp1.tick(), cp2.tick()]);
    expect(log()).toEqual(['cp2 begins a retry', 'cp2 ends']);
  });

  it('the retry of a backup stops, because another machine may get its lock', async () => {
    await cp1.failOnce('backup');
    cp1.put('hold');
    const retry = cp1.tick();
    await untilLogged('cp1 begins a retry');
    await stopEtcd();
    await retry;
    expect(log().at(-1)).toBe('cp1 stopped');
    expect(cp1.output).toContain('stopping the retry of backup: it has lost the lock');
  });
});

describe('one machine at a time', () => {
  it.each(JOB_NAMES)('retries %s when all return from a blackout together', async (job) => {
    const all = [cp1, cp2, cp3];
    for (const machine of all) await machine.failOnce(job);
    clearLog();
    for (const machine of all) machine.put('hold');
    for (const left of [3, 2, 1]) {
      const waiting = new Set(all);
      const ticks = all.map((machine) => machine.tick().then(() => waiting.delete(machine)));
      await until('one of them runs', async () => waiting.size === 1 && log().length === 7 - 2 * left);
      for (const machine of waiting) machine.remove('hold');
      await Promise.all(ticks);
    }
    expect(log().join()).toMatch(/^(?:(cp\d) begins a retry,\1 ends,?){3}$/);
    expect(all.map((machine) => machine.record(job))).toEqual([undefined, undefined, undefined]);
  });

  it('a retry waits for a regular run, and for the lease of one that was killed', async () => {
    await cp1.failOnce('backup');
    clearLog();
    cp2.put('hold');
    const regular = cp2.startByTimer('backup');
    await untilLogged('cp2 begins');
    await cp1.tick();
    expect([log(), cp1.record('backup')?.attempts]).toEqual([['cp2 begins'], 1]);
    cp2.cutPower();
    await regular;
    await until('the lease has expired', () => cp1.tick().then(() => log().length > 1), { everyMs: 3_000 });
    expect(log()).toEqual(['cp2 begins', 'cp1 begins a retry', 'cp1 ends']);
  });

  it("a regular run and an operator's wait for the retry of a renewal, for longer than a lease lasts", async () => {
    await cp1.failOnce('renew-certificates');
    clearLog();
    cp1.put('hold');
    const runs = [cp1.tick()];
    await untilLogged('cp1 begins a retry');
    runs.push(cp2.startByTimer('renew-certificates'));
    await untilPrinted(cp2, 'waiting for cp1\n');
    runs.push(cp3.start('renew-certificates'));
    await untilPrinted(cp3, 'waiting for cp1 cp2\n');
    const [, unrenewed = ''] = (await etcdctl('lease', 'grant', '45')).split(' ');
    await until('a lease has expired', async () => !(await leases()).includes(unrenewed), { everyMs: 3_000 });
    cp1.remove('hold');
    expect(await Promise.all(runs)).toEqual([0, 0, 0]);
    expect(log()).toEqual(['cp1 begins a retry', 'cp1 ends', 'cp2 begins', 'cp2 ends', 'cp3 begins', 'cp3 ends']);
  });

  it.each(['start', 'startByTimer'] as const)('the retry of a backup that hangs gives way to %s', async (how) => {
    await cp1.failOnce('backup');
    clearLog();
    cp1.put('hold');
    const retry = cp1.tick();
    await untilLogged('cp1 begins a retry');
    expect(await cp2[how]('backup')).toBe(0);
    await retry;
    expect(log()).toEqual(['cp1 begins a retry', 'cp1 stopped', 'cp2 begins', 'cp2 ends']);
    expect(cp1.record('backup')).toMatchObject({ attempts: 2, retryAt: expect.any(String) });
  });

  it("a scheduled backup waits for another, and an operator's does not", async () => {
    cp1.put('hold');
    const runs = [cp1.startByTimer('backup')];
    await untilLogged('cp1 begins');
    runs.push(cp2.startByTimer('backup'));
    await untilPrinted(cp2, 'waiting for cp1');
    await cp3.start('backup');
    cp1.remove('hold');
    await Promise.all(runs);
    expect(log()).toEqual(['cp1 begins', 'cp3 begins', 'cp3 ends', 'cp1 ends', 'cp2 begins', 'cp2 ends']);
  });
});
