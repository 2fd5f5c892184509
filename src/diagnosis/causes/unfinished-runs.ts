// A run that has begun with a machine leaves it half broken. The one next command is the one that finishes the run.

import type { RebootProgress } from '../../change/power/reboot/reboot-progress.ts';
import { repairWith, repairWithUp } from '../../cluster/advice/next-step.ts';
import { broken, type Finding, type Situation } from '../../cluster/findings/finding.ts';
import { commandToFinish } from '../../cluster/findings/run-notes.ts';
import { hasJustStarted } from '../../cluster/findings/starting.ts';
import { machineOf, machinesOf } from '../../cluster/findings/where.ts';
import { CORDON_MARK } from '../../cluster/nodes/cordon.ts';
import type { Observation } from '../../cluster/observed.ts';
import { interruptedRunOf, runOrigin, unfinishedWords } from '../../cluster/view/run.ts';
import { clusterView } from '../../cluster/view/view.ts';
import { abbreviateNames } from '../../core/text.ts';
import { HOLD_CONFLIST_PATH, LAST_GOOD_MARK } from '../../node/paths.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import { fold } from '../fold.ts';

/** `troubled`: machines with a finding that a run may have left. */
function unfinishedRuns(
  spec: ClusterSpec,
  observed: Observation,
  reboots: RebootProgress,
  troubled: readonly string[],
): readonly Situation[] {
  const run = interruptedRunOf(observed);
  const command = run && commandToFinish(run);
  const isChange = command !== undefined && run?.hasPlan && run.verb !== 'machine reboot';
  const names = spec.machines.map(({ name }) => name);
  const rebooting = names.filter((name) => reboots.get(name)?.stage === 'started');
  const changing = names.filter((name) => {
    const { facts, node } = clusterView(spec, observed).machine(name);
    const isMarked = [LAST_GOOD_MARK, HOLD_CONFLIST_PATH].some((path) => facts?.files[path] !== undefined);
    const isLeft = isChange && run.machines.includes(name) && troubled.includes(name);
    return isMarked || ((node?.cordonedFor === CORDON_MARK || isLeft) && !rebooting.includes(name));
  });
  const isRepair = rebooting.length === 1 && reboots.get(rebooting[0] ?? '')?.repair !== undefined;
  const about = (what: string, machines: readonly string[]) => ({
    id: 'changed-by-hand' as const,
    isOfRun: true as const,
    title: `${what} of ${abbreviateNames(machines)} ${unfinishedWords(observed)}`,
    found: machines.map((name) => `${name} is still out of service`),
    where: machines,
    breaks: 'machines' as const,
    covers: broken('dns-spread'),
  });
  const reboot = repairWith(
    `quorate machine reboot ${rebooting.join(' ')}${isRepair ? ' --repair' : ''}`,
    'continues where the run stopped',
  );
  const named = (machines: readonly string[], isReboot: boolean): Partial<Situation> => {
    // Marks on other machines are those of an earlier run.
    const isOwn = run?.hasPlan && machines.some((name) => run.machines.includes(name));
    if (!isOwn || command === undefined || isReboot !== (run.verb === 'machine reboot')) return {};
    const does = `continues where the run stopped; use the cluster.yaml that ${run.who} used`;
    return {
      title: `${run.command} was interrupted at ${abbreviateNames(machines)} (${runOrigin(run)})`,
      command,
      does,
    };
  };
  const ofReboot = {
    ...about(isRepair ? 'the repair' : 'the reboot', rebooting),
    ...reboot,
    ...named(rebooting, true),
  };
  const ofChange = { ...about('a change', changing), ...repairWithUp('resumes the change'), ...named(changing, false) };
  return [...(rebooting.length > 0 ? [ofReboot] : []), ...(changing.length > 0 ? [ofChange] : [])];
}

/** What a run leaves behind, or ends by itself. Any other finding on its machine would stop it again. */
function isTrace(observed: Observation, situation: Situation): boolean {
  const { id, kind, needsUp, layer, remedy, isStopped } = situation;
  const machine = machineOf(situation) ?? '';
  const run = interruptedRunOf(observed);
  const isUnjoined = id.startsWith('etcd-') || observed.machines[machine]?.state === 'absent';
  if (isUnjoined && run?.hasPlan && run.machines.includes(machine)) return true;
  if (id === 'machine-down' || id === 'control-plane-lost') return observed.machines[machine]?.state === 'unreachable';
  if (isStopped || id === 'changed-by-hand') return true;
  return layer !== 'host' && layer !== 'machine' && (kind === 'inspect' || needsUp === true || remedy !== undefined);
}

export function withUnfinishedRuns(
  spec: ClusterSpec,
  observed: Observation,
  reboots: RebootProgress,
  situations: readonly Situation[],
): readonly Situation[] {
  const troubled = situations.filter((one) => isTrace(observed, one)).flatMap(machinesOf);
  return unfinishedRuns(spec, observed, reboots, troubled).reduce((all, run) => {
    const busy = machinesOf(run);
    const isOwn = (one: Situation) =>
      machinesOf(one).length === 0 ? one.id === 'etcd-silent' : machinesOf(one).every((name) => busy.includes(name));
    const hasFailed = (one: Situation) => one.remedy === 'repair' && isRepairDue(reboots, one, observed);
    const traces = all.filter((one) => isOwn(one) && isTrace(observed, one) && !hasFailed(one));
    const obstacle = all.find((one) => !traces.includes(one) && machinesOf(one).some((name) => busy.includes(name)));
    const unsolved = traces.filter(({ kind }) => kind === 'inspect');
    const lastError = traces.find((one) => one.lastError)?.lastError;
    const finding = obstacle
      ? {
          ...obstacle,
          found: [...obstacle.found, `${run.title}; after this fix, quorate diagnose says how to finish it`],
          covers: [...(obstacle.covers ?? []), run],
        }
      : { ...run, found: [...run.found, ...unsolved.flatMap(({ found }) => found)], ...(lastError && { lastError }) };
    const precedes = (one: Situation) => traces.includes(one) || one.kind === 'inspect';
    return fold(all, [{ finding, symptoms: traces, replaces: obstacle && [obstacle], precedes }]);
  }, situations);
}

/** A plain reboot has happened, and has not helped. The repair finishes that run too. */
function isRepairDue(reboots: RebootProgress, situation: Situation, observed: Observation): boolean {
  const machine = machineOf(situation) ?? '';
  const entry = reboots.get(machine);
  if (hasJustStarted(observed, machine)) return false;
  return (
    entry?.stage === 'started' &&
    entry.repair === undefined &&
    entry.bootId !== observed.machines[machine]?.facts?.bootId
  );
}

/** These notes would give a second command for a machine of an unfinished reboot. */
export function withoutRebootNotes(reboots: RebootProgress, notes: readonly Finding[]): readonly Finding[] {
  return notes.filter(
    (one) =>
      (one.id !== 'reboot-unfinished' && one.id !== 'node-down') ||
      reboots.get(machineOf(one) ?? '')?.stage !== 'started',
  );
}

/** A situation already says how to finish the run. */
export function withoutRepeatedRun(situations: readonly Situation[], notes: readonly Finding[]): readonly Finding[] {
  return situations.some(({ isOfRun }) => isOfRun) ? notes.filter(({ id }) => id !== 'run-interrupted') : notes;
}
