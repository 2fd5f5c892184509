// Restores, and recoveries of etcd's quorum or from a split.

import { hasReached, type RewindMark } from '../../../node/facts/rewind-mark.ts';
import { REWIND_MARK_PATH, STAND_IN_DIR } from '../../../node/paths.ts';
import { machinesWithSharedPki } from '../../../pki/shared.ts';
import { type ClusterSpec, etcdMachines } from '../../../spec/types.ts';
import { repairWith } from '../../advice/next-step.ts';
import { broken } from '../../findings/finding.ts';
import type { Observation } from '../../observed.ts';
import { describeRewind, finishingCommand, unfinishedRewind } from '../../view/unfinished-rewind.ts';
import { standInHost } from '../../view/view.ts';
import { outageWithout } from '../etcd/quorum.ts';
import type { Operation, Unfinished, Work } from './operation.ts';

/** A plan would mistake stopped members for lost ones, and a backup could hold the data that is being replaced. */
const BLOCKED: readonly Work[] = ['change', 'address-move', 'backup', 'drill'];

const IDS = { restore: 'restore-unfinished', recovery: 'quorum-recovery-unfinished' } as const;

/** Until its last checks, the operation itself explains why the control plane is down, and no other advice is safe. */
function marked(spec: ClusterSpec, observed: Observation, mark: RewindMark, does: string): Unfinished {
  const holders = Object.values(observed.machines).flatMap(({ name, facts }) => (facts?.rewind ? name : []));
  const stopped = machinesWithSharedPki(spec).map(({ name }) => name);
  const covers = [...broken('machines', mark.leaving), ...broken('services', stopped)];
  const isSafe = hasReached(mark, 'checks');
  return {
    what: describeRewind(mark),
    found: [`${holders.join(', ')}: ${REWIND_MARK_PATH} records it`],
    machines: [],
    ...(isSafe && { state: 'safe' }),
    ...repairWith(finishingCommand(mark), does),
    finding: {
      id: IDS[mark.verb === 'restore' ? 'restore' : 'recovery'],
      severity: 'fault',
      isOfRun: undefined,
      ...(!isSafe && { layer: 'cluster', breaks: 'etcd-quorum', covers }),
    },
  };
}

export const restore: Operation = {
  name: 'a restore',
  verbs: ['restore'],
  mark: `\`${REWIND_MARK_PATH}\``,
  finishedBy: '`quorate restore BACKUP`',
  blocks: { work: BLOCKED, code: 'RESTORE_UNFINISHED' },
  read: (spec, observed) => {
    const mark = unfinishedRewind(observed);
    if (mark?.verb !== 'restore') return [];
    const does = hasReached(mark, 'api-started')
      ? 'finishes the restore, and keeps the writes since its API started'
      : 'restores the same backup again; to restore another backup instead, name that one';
    const taken = mark.backup === undefined ? [] : [`the backup was taken at ${mark.backup.takenAt}`];
    const aside = "etcd's former data is kept on the members, in before-restore-* of its data directory";
    const unfinished = marked(spec, observed, mark, does);
    return [{ ...unfinished, found: [...unfinished.found, ...taken, aside] }];
  },
};

/** Stand-ins for lost members (ADR 0013) are the only mark that the first releases left. */
function standIns(spec: ClusterSpec, observed: Observation): readonly Unfinished[] {
  const host = standInHost(observed);
  if (host === undefined) return [];
  const lost = etcdMachines(spec).flatMap(({ name }) =>
    name === host || observed.machines[name]?.facts?.hasEtcdData ? [] : name,
  );
  return [
    {
      what: 'a quorum recovery',
      found: [`${host} has stand-in etcd members in ${STAND_IN_DIR}`],
      machines: [],
      ...repairWith(`quorate recover quorum --survivor ${host} --lost ${lost.join(',')}`, 'resumes the recovery'),
      finding: { id: IDS.recovery, isOfRun: undefined, layer: 'cluster', ...outageWithout(lost) },
    },
  ];
}

export const recovery: Operation = {
  name: 'a recovery of the quorum, or from a split',
  verbs: ['recover quorum', 'recover split'],
  mark: `\`${REWIND_MARK_PATH}\`, \`${STAND_IN_DIR}/\``,
  finishedBy: 'the same `quorate recover` command',
  blocks: { work: BLOCKED, code: 'QUORUM_RECOVERY_UNFINISHED' },
  read: (spec, observed) => {
    const mark = unfinishedRewind(observed);
    if (mark === undefined || mark.verb === 'restore') return standIns(spec, observed);
    return [marked(spec, observed, mark, 'resumes the recovery')];
  },
};
