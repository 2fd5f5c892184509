// A recovery may lose writes, and nobody can tell which. So the API stays down until newer pods have stopped, and
// returns at a revision that makes every client list again.

import type { Observation } from '../../cluster/observed.ts';
import { readRevision } from '../../cluster/pods/reconcile.ts';
import { unfinishedError, unfinishedRewind } from '../../cluster/view/unfinished-rewind.ts';
import type { Context } from '../../core/context.ts';
import { waitFor } from '../../core/time/wait.ts';
import type { Fleet } from '../../machines/fleet.ts';
import { hasReached, type RewindMark, type RewindStage } from '../../node/facts/rewind-mark.ts';
import { type ClusterSpec, controlPlanes } from '../../spec/types.ts';
import { killProgram } from '../machine/processes.ts';
import { type Phase, type RepairPhase, SERIAL_LANE, type Step } from '../plan/step.ts';
import { type MarkContent, writeMarks } from '../records/rewind-marks.ts';
import type { Rewind } from './rewind/gate.ts';
import { learnedFrom } from './rewind/learned.ts';
import { etcdPrefixIn, readFromMembers } from './rewind/older-api.ts';
import { confirmAttachments, detachMovedPhase, forgetRevisionsSteps, stopNewerPodsPhase } from './rewind/phases.ts';
import { recordEnd, recordStage } from './rewind/progress.ts';
import { keptMembers, raiseRevisionPhase } from './rewind/raise-revision.ts';
import { revisionStamp } from './rewind/revision.ts';
import { type AccessRewind, keepingRevocations } from './rewind/revocations.ts';

/** An API server reads all objects into its caches first. */
const API_DEADLINE_MS = 600_000;

export interface Recovery extends Pick<Rewind, 'source' | 'without'>, Pick<AccessRewind, 'witnesses'> {
  /** As an interrupted run has left it, or new. */
  readonly mark: MarkContent;
  /** Steps that stop the API servers of `mark.leaving` together with the others. */
  readonly stop?: RepairPhase;
  /** Gives `mark.members` a leader, while the API is down. */
  readonly regain?: Phase;
  /** With the API, before the recovery counts as finished. */
  readonly cleanUp?: Phase;
}

/** The mark of an interrupted run of this command. Throws RESTORE_UNFINISHED, QUORUM_RECOVERY_UNFINISHED. */
export function interruptedRun(observed: Observation, verb: RewindMark['verb']): RewindMark | undefined {
  const mark = unfinishedRewind(observed);
  if (mark === undefined || mark.verb === verb) return mark;
  // Members may be lost in the middle of a split's recovery too.
  if (hasReached(mark, 'api-started') || mark.verb === 'recover split') return undefined;
  throw unfinishedError(mark);
}

/** The phases of a recovery that are still to do. `atEnd` comes after all that follows them. */
export async function holdApi(
  ctx: Context,
  fleet: Fleet,
  observed: Observation,
  recovery: Recovery,
): Promise<{ readonly phases: readonly Phase[]; readonly atEnd: Phase }> {
  const { source, witnesses, mark } = recovery;
  const access = { source, members: mark.members, witnesses };
  const phases = await keepingRevocations(ctx, fleet, observed, access, phasesOf(recovery, observed));
  return { phases, atEnd: confirmAttachments };
}

function phasesOf(
  { source, without, mark, stop, regain, cleanUp }: Recovery,
  { machines }: Observation,
): readonly Phase[] {
  const { members, leaving } = mark;
  const apiServer = Object.values(machines)
    .map(({ facts }) => facts?.layout.components['kube-apiserver'])
    .find(Boolean);
  const prefix = etcdPrefixIn(apiServer);
  const rewind: Rewind = {
    source,
    members,
    without,
    read: (ctx, hosts) => readFromMembers(ctx, hosts, prefix, 'l'),
    preview: (ctx, hosts) => readFromMembers(ctx, hosts, prefix, 's'),
  };
  const revisionIn = (results: readonly unknown[]) => learnedFrom(results).raisedRevision ?? mark.raisedRevision ?? 0;
  const stopApi: Phase = {
    id: stop?.id ?? 'stop-api-servers',
    title: stop?.title ?? 'Stop the API servers',
    // In one phase, so that no kubelet fails over from one side of a split to the other.
    plan: (spec, seen) => [...(stop?.plan(spec, seen) ?? []), ...serversOf(spec, seen, leaving).map(stopStep)],
  };
  const startApi: Phase = {
    id: 'start-api-servers',
    title: 'Start the API servers',
    plan: (spec, seen, results = []) => [...startSteps(spec, seen, mark), awaitApi(revisionIn(results))],
  };
  const resume: Phase = {
    id: 'resume-nodes',
    title: 'Restart the node components',
    plan: (spec, seen, results = []) =>
      forgetRevisionsSteps(spec, seen, revisionStamp(revisionIn(results))).filter(
        ({ lane }) => !without?.includes(lane),
      ),
  };
  const before = (stage: RewindStage, ...phases: readonly (Phase | undefined)[]) =>
    hasReached(mark, stage) ? [] : phases.flatMap((phase) => phase ?? []);
  return [
    beginPhase(mark),
    ...before('api-started', stopApi),
    ...before('pods-stopped', regain, stopNewerPodsPhase(rewind), recordStage('pods-stopped')),
    ...before('api-started', raiseRevisionPhase(members, mark.seenRevision), recordStage('api-started', revisionIn)),
    startApi,
    resume,
    detachMovedPhase(rewind),
    ...(cleanUp ? [cleanUp] : []),
    recordEnd,
  ];
}

function beginPhase(mark: MarkContent): Phase {
  return {
    id: 'record-recovery',
    title: 'Record the recovery',
    plan: (_spec, observed) => [
      {
        id: 'begin',
        lane: SERIAL_LANE,
        title: 'record on the remaining machines that the recovery is in progress',
        why: 'any operator must be able to finish it',
        run: (ctx, { fleet }) => writeMarks(ctx, fleet, observed, mark),
      },
    ],
  };
}

interface Server {
  readonly name: string;
  readonly units: readonly string[];
}

function serversOf(spec: ClusterSpec, { machines }: Observation, leaving: readonly string[]): readonly Server[] {
  return controlPlanes(spec).flatMap(({ name }) => {
    const layout = machines[name]?.facts?.layout;
    if (layout === undefined || leaving.includes(name)) return [];
    // An API server that is no static pod has a unit.
    const units = [layout.node === undefined ? [] : 'kubelet', layout.components['kube-apiserver']?.unit ?? []];
    return { name, units: units.flat() };
  });
}

function stopStep({ name, units }: Server): Step {
  return {
    id: `${name}/stop-api`,
    lane: name,
    machine: name,
    title: 'stop its kubelet and its API server',
    why: 'no kubelet may act on an API that has lost writes',
    run: async (ctx, { fleet }) => {
      const host = fleet.machine(name);
      for (const unit of units) await host.exec(ctx, ['systemctl', 'stop', unit], { timeoutMs: 120_000 });
      await killProgram(ctx, host, 'kube-apiserver');
    },
  };
}

function startSteps(spec: ClusterSpec, observed: Observation, { members, leaving }: MarkContent): readonly Step[] {
  const step = (id: string, title: string, { name, units }: Server): Step => ({
    id: `${name}/${id}`,
    lane: name,
    machine: name,
    title,
    why: 'the newer pods have stopped, and the revision is raised',
    run: async (ctx, { fleet }) => {
      for (const unit of units) await fleet.machine(name).exec(ctx, ['systemctl', 'start', '--no-block', unit]);
    },
  });
  return [
    ...keptMembers(spec, observed, members)
      .filter(({ machine }) => observed.machines[machine]?.facts !== undefined)
      .map(({ machine, unit }) => step('start-etcd', 'start its etcd member', { name: machine, units: [unit] })),
    ...serversOf(spec, observed, leaving).map((server) => step('start-api', 'start its API server', server)),
  ];
}

function awaitApi(least: number): Step {
  return {
    id: 'api',
    lane: SERIAL_LANE,
    title: 'wait until the API responds at the raised revision',
    why: 'the next steps need it',
    run: (ctx, tools) =>
      waitFor(ctx, { condition: 'the API responds', deadlineMs: API_DEADLINE_MS, intervalMs: 500 }, async () => {
        const revision = await readRevision(await tools.kube(ctx));
        return revision >= least || `it responds from revision ${revision}, below ${least}`;
      }),
  };
}
