// Machines join and leave, and the quorum is lost.
import { expect } from 'vitest';
import { expectError } from '../../support/checks/errors.ts';
import { untilStatus } from '../../support/checks/health.ts';
import { lastRun, stepsOf } from '../../support/checks/journal.ts';
import { countPromotions } from '../../support/checks/learners.ts';
import {
  CLUSTER,
  CLUSTER_FILE,
  CONTROL_PLANES,
  mustOnMachine,
  onCluster,
  onMachine,
  quorate,
  start,
  WORKERS,
} from '../../support/cli.ts';
import { RECOVER_QUORUM } from '../../support/faults/loss.ts';
import { untilSituation } from '../../support/faults/recover.ts';
import { installHosts, rack } from '../../support/hosts/site.ts';
import { addMachines } from '../../support/variant.ts';
import { until } from '../../support/wait.ts';
import { moveDatabaseTo } from '../applications/database.ts';
import { expectBalancedOver, joinWith, nodeNames, removeMachines, sshMachine } from '../machines.ts';
import { editFile, type Step } from '../step.ts';

export const addWorkers: Step = {
  name: 'add-workers',
  title: 'two workers join',
  run: async () => {
    await installHosts(WORKERS);
    await editFile((document) => addMachines(document, [sshMachine('w1', 'a', 21), sshMachine('w2', 'b', 22)]));
    await joinWith(WORKERS, 'up', '--yes');
    expect(await nodeNames()).toEqual([...CONTROL_PLANES, ...WORKERS]);
    await expectBalancedOver(CONTROL_PLANES, WORKERS);
  },
};

export const removeWorker: Step = {
  name: 'remove-worker',
  title: "the database's worker leaves, after the database has moved",
  run: async () => {
    await moveDatabaseTo('w2');
    await removeMachines('w2');
  },
};

export const machines: Step = {
  name: 'machines',
  title: 'two control planes join, learners first, and leave again although one is dead',
  run: async () => {
    const added = ['cp4', 'cp5'];
    const before = await nodeNames();
    await installHosts(added);
    await editFile((document) => addMachines(document, [sshMachine('cp4', 'a', 14), sshMachine('cp5', 'b', 15)]));
    expect(await onCluster('plan')).toContain('3 voters, 4 with cp4');
    const promotions = await countPromotions(CLUSTER_FILE, CONTROL_PLANES);
    await joinWith(added, 'up', '--yes');
    await untilStatus({ quorum: { voters: 5, up: 5 } });
    expect(await countPromotions(CLUSTER_FILE, [...CONTROL_PLANES, 'cp4'])).toBe(promotions + 2);
    await expectBalancedOver([...CONTROL_PLANES, ...added], await nodeNames());
    expect(await mustOnMachine('cp1', 'cat /etc/haproxy/haproxy.cfg')).toContain('server cp5');

    await rack.cutPower('cp5');
    await removeMachines(...added);
    await untilStatus({ quorum: { voters: 3, up: 3 } });
    expect(await nodeNames()).toEqual(before);
    await expectBalancedOver(CONTROL_PLANES, before);
  },
};

async function killRecovery(args: readonly string[]): Promise<void> {
  const run = start([...args, '-f', CLUSTER_FILE]);
  let hasEnded = false;
  const ended = run.finally(() => {
    hasEnded = true;
  });
  await until('a stand-in runs', async () => {
    const { exitCode } = await onMachine('cp1', 'systemctl is-active --quiet "quorate-stand-in-*"');
    return exitCode === 0 || hasEnded || undefined;
  });
  run.kill('SIGKILL');
  const { signal, all } = await ended;
  expect(signal, all).toBe('SIGKILL');
  expect((await quorate(['up', '--yes', '-f', CLUSTER_FILE])).stderr).toContain('code: QUORUM_RECOVERY_UNFINISHED');
  await untilSituation('quorum-recovery-unfinished');
}

export const quorum: Step = {
  name: 'quorum',
  title: 'two control planes are lost for good, and the recovery is killed half-way',
  isOutage: true,
  run: async ({ database }) => {
    await moveDatabaseTo('w1');
    expectError(await quorate(RECOVER_QUORUM), 'ETCD_QUORUM_AT_RISK', 6);
    // Both at once, perhaps with the leader: cp1 may not know yet that its last entries are committed.
    await rack.destroy('cp2', 'cp3');
    // Over SSH, only an empty disk proves that a member is lost.
    expect(await untilSituation('quorum-lost-for-good')).toMatchObject({ kind: 'inspect' });
    await installHosts(['cp2', 'cp3']);
    expectError(await quorate(['up', '--yes', '-f', CLUSTER_FILE]), 'ETCD_MEMBER_LOST', 6);
    expect((await onMachine('cp2', 'test -e /etc/kubernetes/pki/ca.key')).exitCode, 'up has changed cp2').toBe(1);
    const { command } = await untilSituation('quorum-lost-for-good');
    expect(command).toBe('quorate recover quorum --survivor cp1 --lost cp2,cp3');
    const words = command.split(' ').slice(1);
    expect((await quorate([...words, '--yes', '-f', CLUSTER_FILE])).stderr).toContain('code: CONFIRMATION_NEEDED');
    const confirmed = [...words, '--confirm', `${CLUSTER},cp2,cp3`];
    await killRecovery(confirmed);
    await database.untilWritten();
    await joinWith(['cp2', 'cp3'], ...confirmed);
    expect(
      stepsOf(await lastRun(), 'member')
        .map(({ machine }) => machine)
        .sort(),
    ).toEqual(['cp2', 'cp3']);
    await untilStatus({ quorum: { voters: 3, up: 3 } });
    const left = 'ls /etc/quorate/stand-in /var/lib/quorate/stand-in; nft list table inet quorate_stand_in';
    expect((await onMachine('cp1', left)).stdout).toBe('');
  },
};
