// Places each unfinished operation among the other faults: its symptoms below it, and what would stop it above.

import type { Finding, Situation } from '../../cluster/findings/finding.ts';
import { isBelow } from '../../cluster/findings/layers.ts';
import { hasJustStarted } from '../../cluster/findings/starting.ts';
import { isSituation } from '../../cluster/findings/views.ts';
import { machineOf, machinesOf } from '../../cluster/findings/where.ts';
import { unfinishedFindings } from '../../cluster/health/unfinished/check.ts';
import { commandToFinish } from '../../cluster/health/unfinished/lock.ts';
import { rebootingMachines } from '../../cluster/health/unfinished/maintenance.ts';
import type { Observation } from '../../cluster/observed.ts';
import { interruptedRunOf } from '../../cluster/view/run.ts';
import { ifPresent } from '../../core/reading.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import { fold } from '../fold.ts';

export function withUnfinishedRuns(
  spec: ClusterSpec,
  observed: Observation,
  situations: readonly Situation[],
): readonly Situation[] {
  // Each is put in front, so the first of the catalogue comes last.
  return unfinishedFindings(spec, observed)
    .filter(({ isOfRun }) => isOfRun)
    .reduceRight((all, operation) => place(observed, operation, all), situations);
}

function place(observed: Observation, found: Finding, all: readonly Situation[]): readonly Situation[] {
  const symptoms = all.filter((one) => isSymptom(observed, found, one));
  const operation = symptoms.length > 0 ? asFault(observed, found) : found;
  if (!isSituation(operation)) return all;
  const others = all.filter((one) => !symptoms.includes(one) && !one.isOfRun);
  const obstacle = others.find((one) => machinesOf(one).some((name) => machinesOf(operation).includes(name)));
  if (obstacle !== undefined) {
    const finding = {
      ...obstacle,
      found: [...obstacle.found, `${operation.title}; after this fix, quorate diagnose says how to finish it`],
      covers: [...(obstacle.covers ?? []), operation],
    };
    return fold(all, [{ finding, symptoms, replaces: [obstacle], precedes: (one) => symptoms.includes(one) }]);
  }
  const unsolved = symptoms.filter(({ kind }) => kind === 'inspect').flatMap((one) => one.found);
  const lastError = symptoms.find((one) => one.lastError)?.lastError;
  const finding = { ...operation, found: [...operation.found, ...unsolved], ...(lastError && { lastError }) };
  // The command needs a quorum and its machines, so the repair of those goes first.
  const lastNeeded = all.findLastIndex((one) => others.includes(one) && isBelow(one, 'runtime'));
  return fold(all, [{ finding, symptoms, precedes: (one) => all.indexOf(one) > lastNeeded }]);
}

/** An operation that has stopped at a safe point is only a risk, unless something is broken on its machines. */
function asFault(observed: Observation, operation: Finding): Finding {
  const run = interruptedRunOf(observed);
  if (operation.severity !== 'risk') return operation;
  const isOwn = run?.machines.some((name) => machinesOf(operation).includes(name));
  return { ...operation, severity: 'fault', command: (isOwn && run && commandToFinish(run)) || operation.command };
}

/** True for what the operation has left broken, and what its command repairs. */
function isSymptom(observed: Observation, operation: Finding, one: Situation): boolean {
  const [busy, machines] = [machinesOf(operation), machinesOf(one)];
  if (one.id === 'run-interrupted' || !machines.every((name) => busy.includes(name))) return false;
  if (machines.length > 0) return (isLeftByRun(observed, one) || isMove(operation, one)) && !isRepairDue(observed, one);
  if (one.id === 'etcd-silent') return busy.length > 0 && operation.severity !== 'risk';
  return (
    isMove(operation, one) || (operation.severity !== 'risk' && (one.isOfRun || one.refusal === 'ROTATION_UNFINISHED'))
  );
}

const isMove = (operation: Finding, { id, needsUp }: Situation): boolean =>
  id === 'address-changed' && needsUp === true && operation.needsUp === true;

/** What a run leaves on a machine, or ends by itself. Any other finding on that machine would stop it again. */
function isLeftByRun(observed: Observation, situation: Situation): boolean {
  const { id, kind, needsUp, layer, remedy, isStopped } = situation;
  const machine = machineOf(situation) ?? '';
  const run = interruptedRunOf(observed);
  const isUnjoined = id.startsWith('etcd-') || observed.machines[machine]?.state === 'absent';
  if (isUnjoined && run?.hasPlan && run.machines.includes(machine)) return true;
  if (id === 'machine-down' || id === 'control-plane-lost') return observed.machines[machine]?.state === 'unreachable';
  if (isStopped || id === 'changed-by-hand') return true;
  return layer !== 'host' && layer !== 'machine' && (kind === 'inspect' || needsUp === true || remedy !== undefined);
}

/** A plain reboot has happened, and has not helped. The repair finishes that run too. */
function isRepairDue(observed: Observation, situation: Situation): boolean {
  const machine = machineOf(situation) ?? '';
  const entry = ifPresent(observed.kube)?.reboots?.[machine];
  if (situation.remedy !== 'repair' || hasJustStarted(observed, machine)) return false;
  return (
    entry?.stage === 'started' &&
    entry.repair === undefined &&
    entry.bootId !== observed.machines[machine]?.facts?.bootId
  );
}

/** Drops the notes that repeat a situation, or that would give a second command for a machine that is rebooting. */
export function withoutRepeatedRuns(
  spec: ClusterSpec,
  observed: Observation,
  situations: readonly Situation[],
  notes: readonly Finding[],
): readonly Finding[] {
  const rebooting = rebootingMachines(spec, observed);
  const named = situations.flatMap((one) => [one, ...(one.covers ?? [])]).map(({ title }) => title);
  return notes.filter((one) =>
    one.id === 'node-down' ? !rebooting.includes(machineOf(one) ?? '') : !(one.isOfRun && named.includes(one.title)),
  );
}
