// A run that has begun with a machine leaves it half broken. The one next command is the one that finishes the run.

import { REBOOTS, type RebootProgress } from '../../change/lifecycle/reboot-progress.ts';
import { findHeldServers } from '../../change/phases/restart-held-node.ts';
import { abbreviateNames } from '../../cluster/health/condition.ts';
import { explainsAll, explainsOn, NEEDS_MACHINE } from '../../cluster/health/explains.ts';
import type { Situation } from '../../cluster/health/finding.ts';
import { machinesOf } from '../../cluster/health/finding.ts';
import { hasJustStarted } from '../../cluster/health/starting.ts';
import { connectKube } from '../../cluster/kube/connect.ts';
import { CORDON_MARK } from '../../cluster/kube/cordon.ts';
import { repairWith, repairWithUp } from '../../cluster/next-step.ts';
import type { Observation } from '../../cluster/observe/observed.ts';
import type { Note } from '../../cluster/policies/notes.ts';
import { clusterView } from '../../cluster/view.ts';
import type { Context } from '../../core/context.ts';
import { messageOf } from '../../core/errors.ts';
import { isPresent } from '../../core/reading.ts';
import { firstLine } from '../../core/text.ts';
import { throwIfAborted } from '../../core/wait.ts';
import type { Fleet } from '../../machines/fleet.ts';
import { HOLD_CONFLIST_PATH, LAST_GOOD_MARK } from '../../node/paths.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import { withConsequences } from './layers.ts';

/** A record that cannot be read is a warning. Throws only ABORTED. */
export async function readReboots(ctx: Context, fleet: Fleet, observed: Observation): Promise<RebootProgress> {
  const isDisabled = Object.values(observed.machines).some(
    ({ facts }) => facts?.units['kubelet.service']?.enabled === false,
  );
  try {
    if (isPresent(observed.kube)) return await REBOOTS.read(await connectKube(ctx, fleet));
    // A repair that has stopped the API has its stage on the machine.
    const held = isDisabled ? await findHeldServers(ctx, fleet, observed) : [];
    return new Map(held.map(({ name }) => [name, { stage: 'started', at: '', repair: 'held' }]));
  } catch (error) {
    throwIfAborted(ctx);
    ctx.emit('warning', { text: `cannot check for an unfinished reboot: ${firstLine(messageOf(error))}` });
    return new Map();
  }
}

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
    explains: [...explainsOn(machines, [...NEEDS_MACHINE, 'services', 'pod-starts']), ...explainsAll(['dns-spread'])],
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
function isTrace(observed: Observation, { id, kind, needsUp, layer, machine = '', remedy }: Situation): boolean {
  if (id === 'machine-down' || id === 'control-plane-lost') return observed.machines[machine]?.state === 'unreachable';
  if (layer === 'machine' && id !== 'changed-by-hand') return false;
  return kind === 'inspect' || needsUp === true || id === 'changed-by-hand' || remedy !== undefined;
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
          explains: [...obstacle.explains, ...run.explains],
        }
      : { ...run, found: [...run.found, ...unsolved.flatMap(({ found }) => found)], ...(lastError && { lastError }) };
    const first = all.findIndex((one) => one === obstacle || traces.includes(one) || one.kind === 'inspect');
    const others = (some: readonly Situation[]) => some.filter((one) => one !== obstacle && !traces.includes(one));
    const at = first < 0 ? all.length : first;
    return [...others(all.slice(0, at)), withConsequences(finding, traces), ...others(all.slice(at))];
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
export function withoutRebootNotes(reboots: RebootProgress, notes: readonly Note[]): readonly Note[] {
  return notes.filter(
    ({ id, machine = '' }) =>
      (id !== 'reboot-unfinished' && id !== 'node-down') || reboots.get(machine)?.stage !== 'started',
  );
}
