// A run that has begun with a machine leaves it half broken. The one next command is the one that finishes the run.

import type { RebootProgress } from '../../change/power/reboot/reboot-progress.ts';
import { repairWith, repairWithUp } from '../../cluster/advice/next-step.ts';
import { broken, type Finding, machinesOf, type Situation } from '../../cluster/findings/finding.ts';
import { hasJustStarted } from '../../cluster/findings/starting.ts';
import { CORDON_MARK } from '../../cluster/nodes/cordon.ts';
import type { Observation } from '../../cluster/observed.ts';
import { clusterView } from '../../cluster/view/view.ts';
import { abbreviateNames } from '../../core/text.ts';
import { HOLD_CONFLIST_PATH, LAST_GOOD_MARK } from '../../node/paths.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import { fold } from '../fold.ts';

function unfinishedRuns(spec: ClusterSpec, observed: Observation, reboots: RebootProgress): readonly Situation[] {
  const names = spec.machines.map(({ name }) => name);
  const rebooting = names.filter((name) => reboots.get(name)?.stage === 'started');
  const changing = names.filter((name) => {
    const { facts, node } = clusterView(spec, observed).machine(name);
    const isMarked = [LAST_GOOD_MARK, HOLD_CONFLIST_PATH].some((path) => facts?.files[path] !== undefined);
    return isMarked || (node?.cordonedFor === CORDON_MARK && !rebooting.includes(name));
  });
  const isRepair = rebooting.length === 1 && reboots.get(rebooting[0] ?? '')?.repair !== undefined;
  const about = (what: string, machines: readonly string[]) => ({
    id: 'changed-by-hand' as const,
    isOfRun: true as const,
    title: `${what} of ${abbreviateNames(machines)} is in progress, or was interrupted`,
    found: machines.map((name) => `${name} is still out of service`),
    machines,
    breaks: 'machines' as const,
    covers: broken('dns-spread'),
  });
  const reboot = repairWith(
    `quorate machine reboot ${rebooting.join(' ')}${isRepair ? ' --repair' : ''}`,
    'continues where the run stopped',
  );
  return [
    ...(rebooting.length > 0 ? [{ ...about(isRepair ? 'the repair' : 'the reboot', rebooting), ...reboot }] : []),
    ...(changing.length > 0 ? [{ ...about('a change', changing), ...repairWithUp('resumes the change') }] : []),
  ];
}

/** What a run leaves behind, or ends by itself. Any other finding on its machine would stop it again. */
function isTrace(observed: Observation, situation: Situation): boolean {
  const { id, kind, needsUp, layer, machine = '', remedy, isStopped } = situation;
  if (id === 'machine-down' || id === 'control-plane-lost') return observed.machines[machine]?.state === 'unreachable';
  if (isStopped || id === 'changed-by-hand') return true;
  return layer !== 'machine' && (kind === 'inspect' || needsUp === true || remedy !== undefined);
}

export function withUnfinishedRuns(
  spec: ClusterSpec,
  observed: Observation,
  reboots: RebootProgress,
  situations: readonly Situation[],
): readonly Situation[] {
  return unfinishedRuns(spec, observed, reboots).reduce((all, run) => {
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
function isRepairDue(reboots: RebootProgress, { machine = '' }: Situation, observed: Observation): boolean {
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
    ({ id, machine = '' }) =>
      (id !== 'reboot-unfinished' && id !== 'node-down') || reboots.get(machine)?.stage !== 'started',
  );
}
