// A restore or a recovery of the quorum that has not finished.

import { hasReached } from '../../../node/facts/rewind-mark.ts';
import { REWIND_MARK_PATH, STAND_IN_DIR } from '../../../node/paths.ts';
import { machinesWithSharedPki } from '../../../pki/shared.ts';
import { etcdMachines, type MachineSpec } from '../../../spec/types.ts';
import type { Check } from '../../findings/condition.ts';
import { broken, type SituationRule } from '../../findings/finding.ts';
import { unfinishedWords } from '../../view/run.ts';
import { describeRewind, finishingCommand, unfinishedRewind } from '../../view/unfinished-rewind.ts';
import { standInHost } from '../../view/view.ts';
import { outageWithout } from './quorum.ts';

export const rewindsFinished: Check = {
  find: (spec, observed) => [...unfinishedRecovery(spec, observed), ...unfinishedRun(spec, observed)],
};

/** By the marks on the machines. Until its checks, the run itself explains why the control plane is down. */
export const unfinishedRun: SituationRule = (spec, observed) => {
  const mark = unfinishedRewind(observed);
  if (mark === undefined) return [];
  const holders = Object.values(observed.machines).flatMap(({ name, facts }) => (facts?.rewind ? name : []));
  const stopped = machinesWithSharedPki(spec).map(({ name }) => name);
  const covers = [...broken('machines', mark.leaving), ...broken('services', stopped)];
  const about = {
    title: `${describeRewind(mark)} ${unfinishedWords(observed)}`,
    ...(!hasReached(mark, 'checks') && { breaks: 'etcd-quorum' as const, covers }),
    kind: 'repair',
    command: finishingCommand(mark),
  } as const;
  const found = `${holders.join(', ')}: ${REWIND_MARK_PATH} records it`;
  if (mark.verb !== 'restore')
    return [{ ...about, id: 'quorum-recovery-unfinished', found: [found], does: 'resumes the recovery' }];
  const does = hasReached(mark, 'api-started')
    ? 'finishes the restore, and keeps the writes since its API started'
    : 'restores the same backup again; to restore another backup instead, name that one';
  const taken = mark.backup === undefined ? [] : [`the backup was taken at ${mark.backup.takenAt}`];
  const aside = "etcd's former data is kept on the members, in before-restore-* of its data directory";
  return [{ ...about, id: 'restore-unfinished', found: [found, ...taken, aside], does }];
};

/** The stand-ins of a release that left no marks. */
const unfinishedRecovery: SituationRule = (spec, observed) => {
  const name = standInHost(observed);
  if (name === undefined) return [];
  // A machine that still has etcd data does not count as lost.
  const isLost = (machine: MachineSpec) => observed.machines[machine.name]?.facts?.hasEtcdData !== true;
  const lost = etcdMachines(spec).flatMap((machine) =>
    machine.name === name || !isLost(machine) ? [] : [machine.name],
  );
  return [
    {
      id: 'quorum-recovery-unfinished',
      title: 'a quorum recovery was interrupted',
      found: [`${name} has stand-in etcd members in ${STAND_IN_DIR}`],
      layer: 'cluster',
      ...outageWithout(lost),
      kind: 'repair',
      does: 'resumes the recovery',
      command: `quorate recover quorum --survivor ${name} --lost ${lost.join(',')}`,
    },
  ];
};
