// Whether a restore or a recovery is unfinished, and the command that finishes it. Pure.

import { QuorateError } from '../../core/errors.ts';
import { shellJoin } from '../../core/text.ts';
import type { MachineFacts } from '../../node/facts/facts.ts';
import { hasReached, type RewindMark } from '../../node/facts/rewind-mark.ts';
import type { Observation, ObservedMachine } from '../observed.ts';

type Machines = Pick<Observation, 'machines'>;

/** `hasEtcdData` misses a log in a directory of its own. */
export const holdsMember = (facts: MachineFacts): boolean => facts.hasEtcdData || facts.startedMs?.etcd !== undefined;

/** Also if it is stale. */
export function newestMark({ machines }: Machines): RewindMark | undefined {
  const marks = Object.values(machines).flatMap(({ facts }) => facts?.rewind ?? []);
  return marks.sort((a, b) => b.serial - a.serial)[0];
}

/**
 * All members get the mark before the first change. So one member that has data and no mark proves that the run has
 * changed nothing, or has finished while the marked machine was down. An empty host proves nothing.
 */
export function unfinishedRewind(observed: Machines): RewindMark | undefined {
  const mark = newestMark(observed);
  // Later control planes count too, but not for a recovery: those that it gives up may return.
  const refutes = ({ name, facts }: ObservedMachine) =>
    facts !== undefined &&
    facts.rewind === undefined &&
    (mark?.members.includes(name)
      ? holdsMember(facts)
      : mark?.verb === 'restore' && facts.startedMs?.['kube-apiserver']);
  return Object.values(observed.machines).some(refutes) ? undefined : mark;
}

export function withoutRewindMarks<O extends Machines>(observed: O): O {
  if (newestMark(observed) === undefined) return observed;
  const machines = Object.entries(observed.machines).map(([name, machine]) => [
    name,
    machine.facts === undefined ? machine : { ...machine, facts: { ...machine.facts, rewind: undefined } },
  ]);
  return { ...observed, machines: Object.fromEntries(machines) };
}

/** `the restore of demo-20261121T060000Z-cp1` */
export function describeRewind({ verb, backup }: RewindMark): string {
  if (verb === 'restore') return backup === undefined ? 'a restore' : `the restore of ${backup.name}`;
  return verb === 'recover quorum' ? 'a quorum recovery' : 'the recovery from a split';
}

export function finishingCommand({ verb, backup, members, leaving }: RewindMark): string {
  if (verb === 'restore') return shellJoin(['quorate', 'restore', backup?.name ?? 'BACKUP']);
  if (verb === 'recover split') return shellJoin(['quorate', 'recover', 'split', '--discard', leaving.join()]);
  return shellJoin(['quorate', 'recover', 'quorum', '--survivor', members[0] ?? '', '--lost', leaving.join()]);
}

/** `more`: the rest of the hint. */
export function unfinishedError(mark: RewindMark, more = ''): QuorateError {
  const code = mark.verb === 'restore' ? 'RESTORE_UNFINISHED' : 'QUORUM_RECOVERY_UNFINISHED';
  const command = finishingCommand(mark);
  return new QuorateError(code, `${describeRewind(mark)} is unfinished`, {
    hint: `unless it still runs, finish it first: ${command}${more}`,
    data: { command },
  });
}

/** Before its checks, only the command itself can bring the cluster back safely. */
export function blockingRewind(observed: Machines): RewindMark | undefined {
  const mark = unfinishedRewind(observed);
  return hasReached(mark, 'checks') ? undefined : mark;
}
