// The quorum is lost for good. `quorate recover` says what to do, and the test does it as it is printed. A quorum
// that is lost for a while: test/monitoring/alerts.
import { describe, expect, it } from 'vitest';
import { CLUSTER, CLUSTER_FILE, mustRun, onMachine, quorate, start } from '../support/cli.ts';
import { untilStatus, useSharedCluster } from '../support/health.ts';
import { lastRun, stepsOf } from '../support/journal.ts';
import { losePermanently, RECOVER_QUORUM } from '../support/loss.ts';
import { until } from '../support/wait.ts';
import { startWriting } from '../support/writer.ts';

useSharedCluster();

interface Diagnosis {
  readonly situations: readonly { readonly id: string; readonly command: string }[];
}

async function diagnose(): Promise<Diagnosis> {
  const { stdout, exitCode } = await quorate(['recover', '-o', 'json', '-f', CLUSTER_FILE]);
  const diagnosis = JSON.parse(stdout) as Diagnosis;
  expect(exitCode, stdout).toBe(diagnosis.situations.length === 0 ? 0 : 6);
  return diagnosis;
}

/** On a busy host, a part may not answer the first time. */
async function expectNoRecoveryNeeded(): Promise<void> {
  await until('the cluster needs no recovery', async () => {
    expect((await diagnose()).situations).toEqual([]);
    return true;
  });
}

async function killRecovery(): Promise<void> {
  const run = start(RECOVER_QUORUM);
  await until('a stand-in runs', async () => {
    const { exitCode } = await onMachine('cp1', 'systemctl is-active --quiet "quorate-stand-in-*"');
    return exitCode === 0 ? true : undefined;
  });
  run.kill('SIGKILL');
  await run;
  expect((await quorate(['up', '--yes', '-f', CLUSTER_FILE])).stderr).toContain('code: QUORUM_RECOVERY_UNFINISHED');
  expect((await diagnose()).situations).toMatchObject([{ id: 'quorum-recovery-unfinished' }]);
}

describe('a quorum that is lost for good', () => {
  it('is back with three voters although its recovery is killed, and with every write that was acknowledged', async () => {
    await expectNoRecoveryNeeded();
    const writer = await startWriting('survivor');
    await until('writes are acknowledged', async () => (writer.acknowledged.length > 20 ? true : undefined));
    // Both at once, perhaps with the leader: cp1 may not know yet that its last entries are committed.
    await losePermanently(['cp2', 'cp3']);
    await writer.stop();
    const [situation] = (await diagnose()).situations;
    expect(situation).toMatchObject({
      id: 'quorum-lost-for-good',
      command: 'quorate recover quorum --survivor cp1 --lost cp2,cp3',
    });
    // It destroys data only with the name of the cluster: --yes is not enough.
    const [, ...words] = (situation?.command ?? '').split(' ');
    const unconfirmed = await quorate([...words, '--yes', '-f', CLUSTER_FILE]);
    expect(unconfirmed.stderr).toContain('code: CONFIRMATION_NEEDED');
    await killRecovery();
    const { durationMs } = await mustRun([...words, '--confirm', CLUSTER, '-f', CLUSTER_FILE]);
    const run = await lastRun();
    expect(run.verb).toBe('recover quorum');
    const promoted = stepsOf(run, 'member');
    expect(promoted.map(({ machine }) => machine).sort()).toEqual(['cp2', 'cp3']);
    const votersMs = Math.max(...promoted.map((step) => step.startedMs + (step.durationMs ?? 0))) - run.startedMs;
    process.stdout.write(`three voters after ${votersMs} ms, a healthy cluster after ${durationMs} ms\n`);
    await untilStatus({ quorum: { voters: 3, up: 3 } });
    await writer.expectNothingLost();
    await expectNoRecoveryNeeded();
    const left = 'ls /etc/quorate/stand-in /var/lib/quorate/stand-in; nft list table inet quorate_stand_in';
    expect((await onMachine('cp1', left)).stdout).toBe('');
  });

  it('is not declared lost while a majority is there', async () => {
    const run = await quorate(RECOVER_QUORUM);
    expect(run.exitCode).toBe(6);
    expect(run.stderr).toContain('code: ETCD_QUORUM_AT_RISK');
  });
});
