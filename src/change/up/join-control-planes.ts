import { readEtcd } from '../../cluster/etcd/etcdctl.ts';
import { isMemberAt } from '../../cluster/etcd/members.ts';
import { addLearner, memberDeadlineMs, promoteLearner, removeMember } from '../../cluster/etcd/membership.ts';
import { clusterView } from '../../cluster/view/view.ts';
import type { Context } from '../../core/context.ts';
import { messageOf, QuorateError } from '../../core/errors.ts';
import { waitFor } from '../../core/time/wait.ts';
import type { Machine } from '../../machines/machine.ts';
import { peerURL } from '../../node/control-plane/etcd.ts';
import { kubelet } from '../../node/kubelet/kubelet.ts';
import { ETCD_MANIFEST } from '../../node/paths.ts';
import { etcdMachines, type MachineSpec } from '../../spec/types.ts';
import { awaitHealthyEtcd } from '../etcd/healthy-member.ts';
import { applyFileGroupDiff, diffFileGroup } from '../files/managed-files.ts';
import { type FileGroupInput, fileGroupInput, startupFileGroup } from '../files/node-groups.ts';
import { joinSteps } from '../lifecycle/join.ts';
import { waitUntilHealthy } from '../machine/await-node.ts';
import { allowFirstStart, initialClusterValue } from '../own/first-start.ts';
import { startMemberAlone } from '../own/start-member.ts';
import { stopEtcdMember } from '../own/stop-member.ts';
import { requireLastingKubelet } from '../own/try-kubelet.ts';
import type { Phase } from '../plan/step.ts';
import type { Toolbox } from '../plan/toolbox.ts';

/** Static pods start within seconds; a busy machine needs many times that. */
const START_DEADLINE_MS = 300_000;

/** Adds members to etcd, one at a time. Each is a learner until it has caught up; then its control plane starts. */
export const joinControlPlanes: Phase = {
  id: 'join-control-planes',
  title: 'Add members to etcd',
  needs: 'best-effort',
  needsRunningCluster: true,
  plan: (spec, observed) => {
    const view = clusterView(spec, observed);
    const inputOf = (machine: MachineSpec) => fileGroupInput(spec, observed, machine) as FileGroupInput;
    const machines = etcdMachines(spec).filter((one) => view.machine(one.name).stage === 'join' && inputOf(one));
    return joinSteps(spec, observed, machines, {
      member: {
        id: 'member',
        why: ({ name }) => (view.machine(name).member ? 'still an etcd learner' : 'not an etcd member yet'),
        run: (ctx, tools, machine) => join(ctx, tools, inputOf(machine)),
      },
      start: {
        id: 'control-plane',
        why: () => 'its etcd member is ready',
        run: (ctx, tools, machine) => startPlane(ctx, tools, inputOf(machine)),
      },
    });
  },
};

async function join(ctx: Context, tools: Toolbox, input: FileGroupInput): Promise<void> {
  const { machine } = input;
  const via = (await awaitHealthyEtcd(ctx, tools, machine)).via;
  const initialCluster = await admit(ctx, tools, via, input);
  if (initialCluster !== undefined)
    await allowFirstStart(ctx, tools.fleet, input, { initialClusterState: 'existing', initialCluster });
  await startMemberAlone(ctx, tools, input);
  try {
    await requireLastingKubelet(ctx, tools.fleet.machine(machine.name), input);
    await catchUp(ctx, via, machine);
  } catch (error) {
    if (ctx.signal.aborted) throw error;
    await dismiss(ctx, tools, via, input);
    const reason = messageOf(error).split('\n')[0];
    throw new QuorateError('ETCD_LEARNER_STUCK', `${machine.name} failed to join etcd and was removed: ${reason}`, {
      cause: error,
      data: { machine: machine.name },
    });
  }
}

/**
 * Adds the machine as a learner, unless an interrupted run did. A learner that lost its data is removed first. Returns
 * the --initial-cluster value, or undefined if the member already has data.
 */
async function admit(ctx: Context, tools: Toolbox, via: Machine, input: FileGroupInput): Promise<string | undefined> {
  const { spec, machine, facts } = input;
  const { members } = await readEtcd(ctx, [via]);
  const known = members.find((member) => isMemberAt(member, machine.address));
  const hasLostData = known?.isLearner === true && known.clientURLs.length > 0 && !facts.hasEtcdData;
  if (known !== undefined && !hasLostData)
    return facts.hasEtcdData ? undefined : initialClusterValue(members, spec.machines);
  if (known !== undefined) await removeMember(ctx, via, known.id);
  // etcd does not start with a removed member's data, and would trust incomplete data.
  await stopEtcdMember(ctx, tools.fleet.machine(machine.name), 'set-aside');
  return addLearner(ctx, via, machine.name, peerURL(machine));
}

async function catchUp(ctx: Context, via: Machine, machine: MachineSpec): Promise<void> {
  const condition = `the etcd member on ${machine.name} has caught up and is promoted`;
  // The learner first receives a snapshot of the whole database.
  const deadlineMs = START_DEADLINE_MS + (await memberDeadlineMs(ctx, via));
  await waitFor(ctx, { condition, deadlineMs, intervalMs: 500 }, async () => {
    const { members } = await readEtcd(ctx, [via]);
    const member = members.find((candidate) => isMemberAt(candidate, machine.address));
    if (member === undefined) return 'not in the member list';
    if (!member.isLearner) return true;
    if (member.status === undefined) return 'the learner does not answer yet';
    const isPromoted = await promoteLearner(ctx, via, member.id);
    return isPromoted ? 'the learner was just promoted' : 'the learner is behind the leader';
  });
}

/** Removes a learner that failed, with its data, so that the next attempt starts from nothing. Best effort. */
async function dismiss(ctx: Context, tools: Toolbox, via: Machine, { machine }: FileGroupInput): Promise<void> {
  try {
    const { members } = await readEtcd(ctx, [via]);
    const member = members.find((candidate) => isMemberAt(candidate, machine.address));
    // The learner was promoted after all, and counts toward quorum.
    if (member !== undefined && !member.isLearner) return;
    if (member !== undefined) await removeMember(ctx, via, member.id);
    await stopEtcdMember(ctx, tools.fleet.machine(machine.name), 'rm');
  } catch (error) {
    ctx.emit('warning', {
      text: `${machine.name} failed to join and could not be removed from etcd: ${messageOf(error)}`,
    });
  }
}

async function startPlane(ctx: Context, tools: Toolbox, input: FileGroupInput): Promise<void> {
  const { machine } = input;
  const host = tools.fleet.machine(machine.name);
  // The machine's etcd member already runs, with the manifest that it joined with.
  const group = startupFileGroup(input, [kubelet]);
  const files = group.files.filter(({ path }) => path !== ETCD_MANIFEST);
  const work = diffFileGroup(input.facts, { ...group, files });
  if (work !== undefined) await applyFileGroupDiff(ctx, host, work);
  const condition = `the API server of ${machine.name} is ready`;
  await waitFor(ctx, { condition, deadlineMs: START_DEADLINE_MS, intervalMs: 500 }, async () => {
    const probe = await tools.probe(ctx, machine.address);
    return probe.ready ? true : (probe.detail ?? 'no answer');
  });
  // A kubelet without an API server backs off, and reports its node up to a minute late.
  const hasWaited = input.facts.units['kubelet.service']?.active === true;
  if (hasWaited) await host.exec(ctx, ['systemctl', 'restart', 'kubelet.service'], { timeoutMs: 60_000 });
  await waitUntilHealthy(ctx, tools, { machine: machine.name, kubelet: input.spec.kubernetesVersion });
}
