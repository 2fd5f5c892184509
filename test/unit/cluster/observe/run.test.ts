// Whether a run is in progress or was interrupted, from the locks on the machines and on this host.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { hostLockPath, observeRun } from '../../../../src/cluster/observe/run.ts';
import type { Observation } from '../../../../src/cluster/observed.ts';
import { processIdentity } from '../../../../src/core/processes/process.ts';
import { createFleet } from '../../../../src/machines/fleet.ts';
import { type LockHolder, parseLock } from '../../../../src/node/facts/lock-holder.ts';
import { LOCK_STALE_SECONDS } from '../../../../src/node/scripts/script.ts';
import { createFakeDriver } from '../../../helpers/fake-machines/driver.ts';
import { healthyCluster } from '../../../helpers/observed.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';
import { useDirectory } from '../../../helpers/system/directory.ts';

useDirectory('QUORATE_RUNTIME_DIR');
const spec = makeSpec();
const healthy = (await healthyCluster(spec)).machines;
const local = createFleet(spec, () => createFakeDriver());
const hosts = { ...local, provider: undefined };
const PLANES = ['cp1', 'cp2', 'cp3'];
const EXPIRED = LOCK_STALE_SECONDS;
const ANN: LockHolder = {
  id: 'one',
  who: 'ann@laptop',
  verb: 'up',
  args: ['up', '--bundle', 'my bundle'],
  process: { pid: 7, startTicks: '1', bootId: 'of-the-laptop', pidNamespace: 'pid:[1]' },
  boots: Object.fromEntries(PLANES.map((name) => [name, healthy[name]?.facts?.bootId ?? ''])),
  serial: 1,
  machines: ['w1'],
};

type Machines = Observation['machines'];

function locked(holder: object, age: number, names = PLANES, machines: Machines = healthy): Machines {
  const lock = parseLock([String(age), JSON.stringify(holder)]);
  const changed = names.map((name) => [name, { ...machines[name], facts: { ...machines[name]?.facts, ...lock } }]);
  return { ...machines, ...Object.fromEntries(changed) };
}

const unreachable = (...names: readonly string[]): Machines => ({
  ...healthy,
  ...Object.fromEntries(names.map((name) => [name, { name, state: 'unreachable' as const }])),
});

const stateOf = async (machines: Machines, fleet: typeof local = hosts) => (await observeRun(fleet, machines))?.state;

describe('a run on another workstation', () => {
  it('is in progress while its lock has heartbeats, and interrupted after that', async () => {
    const run = { command: "quorate up --bundle 'my bundle'", who: 'ann@laptop', machines: ['w1'] };
    expect(await observeRun(hosts, locked(ANN, EXPIRED - 1))).toMatchObject({ ...run, state: 'running' });
    expect(await observeRun(hosts, locked(ANN, EXPIRED))).toMatchObject({ ...run, state: 'interrupted' });
  });

  it('is in progress if it reaches one machine, and has the newest description of any', async () => {
    const later = { ...ANN, serial: 2, machines: ['w2'] };
    const machines = locked(later, EXPIRED, ['cp3'], locked(ANN, 3, ['cp1']));
    expect(await observeRun(hosts, machines)).toMatchObject({ state: 'running', machines: ['w2'] });
  });

  it('has ended if a machine lost its lock without a reboot', async () => {
    expect(await stateOf(locked(ANN, EXPIRED, ['cp1']))).toBeUndefined();
    const rebooted = { ...ANN, boots: { ...ANN.boots, cp2: 'former', cp3: 'former' } };
    expect(await stateOf(locked(rebooted, EXPIRED, ['cp1']))).toBe('interrupted');
  });

  it('is unknown if most locks cannot be read', async () => {
    expect(await stateOf(unreachable('cp1'))).toBeUndefined();
    expect(await observeRun(hosts, unreachable('cp1', 'cp2'))).toEqual({
      state: 'unknown',
      why: 'the operator lock cannot be read on cp1, cp2',
    });
    expect(await stateOf(locked(ANN, 0, ['cp3'], unreachable('cp1', 'cp2')))).toBe('running');
  });

  it('may be of the last release, or of the timer that renews certificates', async () => {
    const { id, who, process } = ANN;
    const old = { id, who, process, verb: 'certs renew' };
    expect(await observeRun(hosts, locked(old, EXPIRED))).toMatchObject({ command: 'quorate certs renew' });
    const timer = { id: 'renewal-1', who: 'root@cp2', verb: 'renewal (its timer)', process: { pid: 9 } };
    expect(await observeRun(hosts, locked(timer, 0, ['cp2']))).toMatchObject({ state: 'running', machines: ['cp2'] });
    expect(await stateOf(locked(timer, EXPIRED))).toBeUndefined();
  });

  it('cannot control the terminal, or add a command', async () => {
    const run = await observeRun(hosts, locked({ ...ANN, who: '\u001b[2J', args: ['up;', 'reboot'] }, 0));
    expect(run).toMatchObject({ who: '\\u{1b}[2J', command: "quorate 'up;' reboot" });
  });
});

describe('a run on this host', () => {
  async function started() {
    const child = spawn('sleep', ['600']);
    onTestFinished(() => void child.kill());
    const holder = { ...ANN, process: await processIdentity(child.pid ?? 0) };
    return { holder, kill: () => child.kill('SIGKILL') && once(child, 'exit') };
  }
  function onHost(holder: LockHolder): void {
    mkdirSync(dirname(hostLockPath(spec)), { recursive: true });
    writeFileSync(hostLockPath(spec), JSON.stringify(holder));
  }

  it('is interrupted as soon as its process has died', async () => {
    const { holder, kill } = await started();
    expect(await stateOf(locked(holder, 0))).toBe('running');
    expect(await stateOf(locked(holder, EXPIRED))).toBe('unknown');
    await kill();
    expect(await stateOf(locked(holder, 0))).toBe('interrupted');
  });

  it('is known before any machine exists', async () => {
    const { holder, kill } = await started();
    onHost({ ...holder, boots: {} });
    expect(await stateOf({}, local)).toBe('running');
    await kill();
    expect(await stateOf({}, local)).toBe('interrupted');
    // Another operator may have built it on these hosts since.
    expect(await stateOf(healthy)).toBeUndefined();
  });

  it('was not interrupted if it died at its question', async () => {
    const { holder, kill } = await started();
    onHost({ ...holder, boots: undefined });
    await kill();
    expect(await stateOf(healthy, local)).toBeUndefined();
  });

  it('does not hide from itself what stalls it', async () => {
    expect(await stateOf(locked({ ...ANN, process: await processIdentity(process.pid) }, 0))).toBeUndefined();
  });
});
