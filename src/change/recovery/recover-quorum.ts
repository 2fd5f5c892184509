// `quorate recover quorum`: makes the etcd members that are left a cluster of their own (ADR 0013), and grows the
// cluster again to what cluster.yaml asks for.

import { readSurvivor } from '../../cluster/etcd/survivors.ts';
import { deleteNode } from '../../cluster/nodes/cordon.ts';
import { findDamagedMembers } from '../../cluster/observe/damaged-members.ts';
import { observe } from '../../cluster/observe/observe.ts';
import type { Observation } from '../../cluster/observed.ts';
import { forceDeletePodsOn } from '../../cluster/pods/reconcile.ts';
import { withoutRewindMarks } from '../../cluster/view/unfinished-rewind.ts';
import { clusterView, standInHost } from '../../cluster/view/view.ts';
import type { Context } from '../../core/context.ts';
import { QuorateError } from '../../core/errors.ts';
import type { Fleet } from '../../machines/fleet.ts';
import { hasReached, type RewindMark } from '../../node/facts/rewind-mark.ts';
import { isOurs } from '../../spec/owners.ts';
import { type ClusterSpec, etcdMachines, isNode, type MachineSpec } from '../../spec/types.ts';
import { type ChangeOptions, type ChangeReport, changeCluster } from '../engine/change-cluster.ts';
import { MACHINES_ONLY } from '../engine/pass.ts';
import { freesPods } from '../fencing/second-writer.ts';
import { openFleet } from '../open/open-fleet.ts';
import { withoutMember } from '../own/replace-member.ts';
import { type Phase, SERIAL_LANE, type Step } from '../plan/step.ts';
import type { MarkContent } from '../records/rewind-marks.ts';
import { PHASES } from '../up/phases.ts';
import { fenceFor } from './fence.ts';
import { rejoinAdvice } from './fence-kubeadm.ts';
import { holdApi, interruptedRun } from './hold-api.ts';
import { stopAllPods } from './rewind/newer-pods.ts';
import { type RewindReport, rewindReportOf } from './rewind/phases.ts';
import { kubeadmStandInSource, type StandInSource } from './stand-in-source.ts';
import { endStandIns, recoverWithStandIns } from './stand-ins.ts';

export interface RecoverOptions extends ChangeOptions {
  /** The machine whose member has the newest data. */
  readonly survivor: string;
  /** Machines whose data is permanently lost. */
  readonly lost: readonly string[];
}

export const SURVIVOR_SOURCE = "the survivor's data";

/**
 * Throws USAGE for wrong machines, ETCD_UNAVAILABLE when the survivor does not answer, ETCD_QUORUM_AT_RISK when the
 * quorum is not lost, and changeCluster's errors.
 */
export function recoverQuorum(
  ctx: Context,
  spec: ClusterSpec,
  options: RecoverOptions,
): Promise<ChangeReport & RewindReport> {
  return changeCluster(ctx, spec, { ...options, verb: 'recover quorum' }, async ({ apply }) => {
    const fleet = openFleet(ctx, spec, options);
    const observed = await observe(ctx, fleet, MACHINES_ONLY);
    const interrupted = interruptedRun(observed, 'recover quorum');
    const members = namedMembers(spec, options);
    const mark = markOf(members, interrupted);
    // The members are stopped while the revision is raised.
    if (!hasReached(mark, 'pods-stopped')) await checkMembers(ctx, fleet, observed, members, interrupted !== undefined);
    const view = clusterView(spec, observed);
    const gone = members.lost.filter(({ name }) => !fenceFor(spec).keepsNode(view.machine(name)));
    const unjudged = hasReached(mark, 'pods-stopped')
      ? mark.leaving.filter((name) => !interrupted?.leaving.includes(name))
      : [];
    const holding = (standIns?: StandInSource) => {
      const [regain, cleanUp] = [recoveryPhase(fleet, members, standIns), removalPhase(gone, unjudged)];
      const recovery = { source: SURVIVOR_SOURCE, without: namesOf(gone), witnesses: [], mark, regain, cleanUp };
      return holdApi(ctx, fleet, observed, recovery);
    };
    if (!isOurs(spec, 'control-plane')) {
      const needsStandIns = !hasReached(mark, 'pods-stopped');
      const api = await holding(
        needsStandIns ? await kubeadmStandInSource(ctx, fleet, observed, members.survivor) : undefined,
      );
      const phases = [...api.phases, api.atEnd];
      const { report, results } = await apply({ fleet, observed }, { phases, mode: 'recovery' });
      for (const machine of members.lost) {
        const isOff = observed.machines[machine.name]?.facts === undefined;
        const caution = isOff ? '; if it still has its etcd data, reset it before it returns to the network' : '';
        ctx.emit('warning', { text: rejoinAdvice(spec, machine) + caution });
      }
      return { ...report, ...rewindReportOf(results) };
    }
    const api = await holding();
    const { report, results } = await apply(
      { fleet, observed },
      {
        phases: api.phases,
        rest: [...PHASES, api.atEnd],
        expected: (seen) => withoutLost(withoutRewindMarks(seen), fleet, members, gone),
        mode: 'recovery',
      },
    );
    for (const { name } of gone.filter((one) => !fleet.provider && !observed.machines[one.name]?.facts)) {
      const text = `${name} is unreachable, and may still have its etcd data; once it is back, run: quorate up`;
      ctx.emit('warning', { text });
    }
    return { ...report, ...rewindReportOf(results) };
  });
}

/** Machines of cluster.yaml that run etcd. */
interface Members {
  readonly survivor: MachineSpec;
  /** `survivor` is the first. */
  readonly survivors: readonly MachineSpec[];
  readonly lost: readonly MachineSpec[];
}

const namesOf = (machines: readonly MachineSpec[]): readonly string[] => machines.map(({ name }) => name);

/** Throws USAGE. */
function namedMembers(spec: ClusterSpec, options: RecoverOptions): Members {
  const machines = etcdMachines(spec);
  const find = (name: string) => {
    const machine = machines.find((candidate) => candidate.name === name);
    if (machine !== undefined) return machine;
    throw new QuorateError('USAGE', `${name} does not run etcd; these do: ${namesOf(machines).join(', ')}`);
  };
  const survivor = find(options.survivor);
  const lost = options.lost.map(find);
  if (lost.includes(survivor)) throw new QuorateError('USAGE', `${survivor.name} cannot be both the survivor and lost`);
  const others = machines.filter((machine) => machine !== survivor && !lost.includes(machine));
  return { survivor, survivors: [survivor, ...others], lost };
}

/** An interrupted run continues if the same members are left, or fewer while they are stopped. */
function markOf({ survivors, lost }: Members, interrupted: RewindMark | undefined): MarkContent {
  const mark = { verb: 'recover quorum', stage: 'begun', members: namesOf(survivors), leaving: namesOf(lost) } as const;
  if (interrupted === undefined || !mark.members.every((name) => interrupted.members.includes(name))) return mark;
  const { stage, raisedRevision, members } = interrupted;
  return stage === 'pods-stopped' || members.length === survivors.length ? { ...mark, stage, raisedRevision } : mark;
}

async function checkMembers(
  ctx: Context,
  fleet: Fleet,
  observed: Observation,
  { survivor, survivors, lost }: Members,
  isInterrupted: boolean,
): Promise<void> {
  const machines = etcdMachines(fleet.spec);
  const { machine: machineView, quorum } = clusterView(fleet.spec, observed);
  const hasData = ({ name }: MachineSpec) => machineView(name).facts?.hasEtcdData === true;
  const { members, hasLeader } = await readSurvivor(ctx, fleet.machine(survivor.name));
  if (members.length === 0) {
    throw new QuorateError('ETCD_UNAVAILABLE', `the etcd member of ${survivor.name} does not answer`, {
      hint: `see why: quorate machine logs ${survivor.name} --component etcd; or choose another survivor: quorate diagnose`,
    });
  }
  const isUnfinished = isInterrupted || standInHost(observed) !== undefined;
  // Before the other checks: a recovery that failed while it grew the cluster has given the lost machines new members.
  if (hasLeader && !isUnfinished) {
    throw new QuorateError(
      'ETCD_QUORUM_AT_RISK',
      `the quorum is not lost: the etcd member of ${survivor.name} has a leader`,
      {
        hint: 'to add the machines that a recovery has left out: quorate up; for other faults: quorate diagnose',
      },
    );
  }
  const empty = survivors.filter((machine) => !hasData(machine));
  if (empty.length > 0) {
    throw new QuorateError('USAGE', `${namesOf(empty).join(', ')}: has no etcd data and is not listed in --lost`, {
      hint: 'add it to --lost if its data is permanently lost',
    });
  }
  await refuseAnswering(ctx, fleet, namesOf(lost.filter(hasData)));
  const damaged = await findDamagedMembers(ctx, fleet, observed);
  const canStart = (machine: MachineSpec) => hasData(machine) && !damaged.includes(machine.name);
  const startable = namesOf(lost.filter(canStart));
  if (machines.filter(canStart).length >= quorum.needed && startable.length > 0) {
    throw new QuorateError(
      'ETCD_QUORUM_AT_RISK',
      `${startable.join(', ')}: listed in --lost, but still has its etcd data`,
      {
        hint: 'its log shows no damage, so start the member instead: quorate up; to discard its data anyway, switch its machine off first',
      },
    );
  }
  if (!hasLeader) refuseDamaged(namesOf(survivors).filter((name) => damaged.includes(name)));
  if (!isUnfinished && survivors.length >= quorum.needed) {
    throw new QuorateError('ETCD_QUORUM_AT_RISK', 'the quorum is not lost: enough members are left', {
      hint: 'find out what has failed: quorate diagnose',
    });
  }
}

/** The recovery would wait for the votes of these survivors. Throws USAGE. */
function refuseDamaged(survivors: readonly string[]): void {
  if (survivors.length === 0) return;
  throw new QuorateError('USAGE', `${survivors.join(', ')}: has damaged etcd data and is not listed in --lost`, {
    hint: 'add it to --lost; to see the whole command: quorate diagnose',
  });
}

/** Refuses if a member named as lost still responds: it may have newer data. Throws ETCD_QUORUM_AT_RISK. */
async function refuseAnswering(ctx: Context, fleet: Fleet, lost: readonly string[]): Promise<void> {
  const seen = await Promise.all(lost.map((name) => readSurvivor(ctx, fleet.machine(name))));
  const alive = seen.filter(({ members }) => members.length > 0).map(({ machine }) => machine);
  if (alive.length === 0) return;
  throw new QuorateError('ETCD_QUORUM_AT_RISK', `${alive.join(', ')}: listed in --lost, but its etcd member responds`, {
    hint: 'remove it from --lost; to discard its data anyway, stop the machine first',
  });
}

const step = (id: string, title: string, why: string, run: Step['run'], machine?: MachineSpec): Step => ({
  id,
  lane: SERIAL_LANE,
  title,
  why,
  run,
  ...(machine === undefined ? {} : { machine: machine.name }),
});

const listed = (machines: readonly MachineSpec[]): string => machines.map(({ name }) => name).join(', ') || 'none';

/** `source`: only for a kubeadm cluster. */
function recoveryPhase(fleet: Fleet, { survivor, survivors, lost }: Members, source?: StandInSource): Phase {
  return {
    id: 'recover-quorum',
    issuesCertificates: true,
    title: 'Recover etcd quorum',
    plan: (_spec, observed) => [
      ...lost.flatMap((machine) => fenceSteps(fleet, observed, machine)),
      step(
        `${survivor.name}/stand-in`,
        `regain quorum with temporary stand-ins for the lost members (${listed(lost)}), then remove the lost members`,
        'this keeps every write that the survivor has',
        (ctx, tools) => recoverWithStandIns(ctx, tools, survivor, survivors, source),
        survivor,
      ),
      step(
        `${survivor.name}/end-stand-ins`,
        'remove the stand-ins',
        'the remaining members have a quorum of their own',
        (ctx, { fleet }) => endStandIns(ctx, fleet.machine(survivor.name)),
        survivor,
      ),
    ],
  };
}

/** `unjudged`: those that were lost after the gate for newer pods had been passed. */
function removalPhase(lost: readonly MachineSpec[], unjudged: readonly string[]): Phase {
  const nodes = lost.filter(isNode);
  const remove: Step['run'] = async (ctx, tools) => {
    const kube = await tools.kube(ctx);
    for (const { name } of nodes) {
      await forceDeletePodsOn(kube, name);
      await deleteNode(kube, name);
    }
  };
  const plan = (_spec: ClusterSpec, observed: Observation): readonly Step[] => [
    ...nodes
      .filter(({ name }) => observed.machines[name]?.facts)
      .map((machine) =>
        step(
          `${machine.name}/pods`,
          'stop the pods that are left there, and unmount their volumes',
          'their replacements start on other nodes',
          (ctx, tools) => stopAllPods(ctx, tools, observed, machine.name),
          machine,
        ),
      ),
    {
      ...step('lost-nodes', `remove the nodes of ${listed(nodes)} from Kubernetes`, 'they rejoin as new nodes', remove),
      irreversible: async () =>
        namesOf(nodes)
          .filter((name) => unjudged.includes(name) && observed.machines[name]?.state === 'unreachable')
          .map((name) => freesPods(name, `${name} is unreachable`, undefined)),
    },
  ];
  return { id: 'remove-lost-nodes', title: 'Remove the lost nodes', plan: nodes.length === 0 ? () => [] : plan };
}

function fenceSteps(fleet: Fleet, observed: Observation, machine: MachineSpec): readonly Step[] {
  const { spec } = fleet;
  const fence = fenceFor(spec).lostMachine(fleet, machine, clusterView(spec, observed).machine(machine.name));
  const why = 'lost members that return with their data would form a second cluster';
  return fence ? [{ id: `${machine.name}/fence`, lane: SERIAL_LANE, machine: machine.name, why, ...fence }] : [];
}

/** As the cluster will be observed without the lost members, and without the machines that are `gone`. */
function withoutLost(
  observed: Observation,
  fleet: Fleet,
  { lost }: Members,
  gone: readonly MachineSpec[],
): Observation {
  const rest = lost.reduce((seen, { name }) => withoutMember(fleet.spec, seen, name), observed);
  const machines = { ...rest.machines };
  for (const { name } of gone) {
    const state = machines[name]?.state ?? 'unreachable';
    machines[name] = { name, state: fleet.provider ? 'absent' : state };
  }
  return { ...rest, machines };
}
