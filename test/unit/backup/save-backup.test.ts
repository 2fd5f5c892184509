import { describe, expect, it } from 'vitest';
import { saveBackup } from '../../../src/backup/save-backup.ts';
import { healthyMachines } from '../../../src/backup-archive/run-unit.ts';
import type { BackupState } from '../../../src/node/facts/facts.ts';
import { recordingContext } from '../../helpers/context.ts';
import { createFakeDriver } from '../../helpers/fake-machines/driver.ts';
import { healthyCluster } from '../../helpers/observed.ts';
import { makeSpec } from '../../helpers/spec/spec.ts';
import { useDirectory } from '../../helpers/system/directory.ts';
import { skipPauses } from '../../helpers/system/pauses.ts';

skipPauses();

const spec = makeSpec({ workers: 0 });
const ARCHIVE = 'demo-20261121T114500Z-cp2.tar.age';
const BEFORE: BackupState = { lastAttempt: '2026-11-21T06:00:00Z', outcome: 'ok', archive: 'demo-old.tar.age' };

useDirectory('QUORATE_RUNTIME_DIR', 'QUORATE_STATE_DIR');

/** A control plane whose unit runs for two looks and then leaves this state. */
async function machineWith(after: BackupState | undefined) {
  const driver = createFakeDriver();
  for (const machine of spec.machines) {
    await driver.provider?.create(recordingContext(), spec, machine);
    await driver.provider?.start(recordingContext(), spec, machine);
  }
  const inside = driver.inside(spec, 'cp2');
  let polls = -1;
  const begin = () => {
    polls = 0;
    return {};
  };
  inside.rules.push({ when: ['systemctl', 'start'], answer: begin });
  inside.rules.push({
    when: (command) => command.argv[0] === 'sh' && (command.argv[2] ?? '').includes('state.json'),
    answer: () => {
      if (polls < 0) return { stdout: `inactive\n${JSON.stringify(BEFORE)}\n` };
      polls += 1;
      const running = { ...BEFORE, lastAttempt: '2026-11-21T11:45:00Z', outcome: 'running' };
      if (polls < 3) return { stdout: `activating\n${JSON.stringify(running)}\n` };
      return { stdout: `${after?.outcome === 'ok' ? 'inactive' : 'failed'}\n${JSON.stringify(after ?? BEFORE)}\n` };
    },
  });
  return { driver, inside };
}

const save = (driver: ReturnType<typeof createFakeDriver>) =>
  saveBackup(recordingContext(), spec, { machine: 'cp2', drivers: () => driver });

describe('a backup now', () => {
  it('is that of the unit, once it has ended', async () => {
    const { driver, inside } = await machineWith({
      lastAttempt: '2026-11-21T11:45:00Z',
      outcome: 'ok',
      lastSuccess: '2026-11-21T11:45:02Z',
      archive: ARCHIVE,
      sizeBytes: 77,
    });
    expect(await save(driver)).toMatchObject({
      machine: 'cp2',
      archive: ARCHIVE,
      takenAt: '2026-11-21T11:45:02Z',
      sizeBytes: 77,
    });
    expect(inside.commands.map(({ argv }) => argv.join(' '))).toContain(
      'systemctl start --no-block quorate-backup.service',
    );
  });

  it('says why it failed', async () => {
    const { driver } = await machineWith({ ...BEFORE, lastAttempt: 'now', outcome: 'failed', error: 'no space left' });
    await expect(save(driver)).rejects.toMatchObject({
      code: 'BACKUP_FAILED',
      message: expect.stringMatching(/cp2 failed: no space left/),
    });
  });

  it('fails if the state is still that of the previous backup', async () => {
    const { driver } = await machineWith(undefined);
    await expect(save(driver)).rejects.toMatchObject({ code: 'BACKUP_FAILED' });
  });

  it('is made by control planes only', async () => {
    const { driver } = await machineWith(undefined);
    const options = { drivers: () => driver };
    const withWorker = makeSpec();
    await expect(saveBackup(recordingContext(), withWorker, { ...options, machine: 'w1' })).rejects.toMatchObject({
      code: 'USAGE',
    });
    await expect(saveBackup(recordingContext(), spec, { ...options, machine: 'cp9' })).rejects.toMatchObject({
      code: 'MACHINE_NOT_FOUND',
    });
  });
});

it('control planes whose member votes and answers can make one', async () => {
  const observed = await healthyCluster(spec);
  expect(healthyMachines(spec, observed)).toEqual(['cp1', 'cp2', 'cp3']);
  const [first, second, ...rest] = observed.etcd?.members ?? [];
  const { status: _status, ...unreachable } = first as NonNullable<typeof first>;
  const members = [unreachable, { ...(second as NonNullable<typeof second>), isLearner: true }, ...rest];
  expect(healthyMachines(spec, { ...observed, etcd: { members, alarms: [] } })).toEqual(['cp3']);
  const { etcd: _etcd, ...without } = observed;
  expect(healthyMachines(spec, without)).toEqual([]);
});
