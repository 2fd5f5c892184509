// How a machine leaves the cluster.

import { deleteNode } from '../../cluster/nodes/cordon.ts';
import type { Observation } from '../../cluster/observed.ts';
import { clusterView, runsEtcd } from '../../cluster/view/view.ts';
import type { Context } from '../../core/context.ts';
import { QuorateError } from '../../core/errors.ts';
import { isPresent } from '../../core/reading.ts';
import type { Fleet } from '../../machines/fleet.ts';
import { type ClusterSpec, loadBalancers, type MachineSpec } from '../../spec/types.ts';
import { awaitApplications } from '../applications/recovery.ts';
import { awaitHealthyEtcd, removeEtcdMember } from '../etcd/healthy-member.ts';
import { explainEarlyStop } from '../load-balancers/external-balancer.ts';
import { handOverLeadership } from '../machine/hand-over.ts';
import { SERIAL_LANE, type Step } from '../plan/step.ts';
import type { Toolbox } from '../plan/toolbox.ts';
import type { PendingRecovery } from '../plan/workload-record.ts';
import { endMoves } from '../volumes/move/finish.ts';
import type { Backend } from './backend.ts';
import { podsFreed, releaseVolumes, writersLeft } from './free-pods.ts';
import { leavingVolumes } from './leaving-volumes.ts';
import { modeFor, takeOut } from './out-of-service.ts';
import { requireEndpointWithout, stopApi } from './stop-api.ts';

export interface Retirement {
  readonly machine: MachineSpec;
  /** For the plan. */
  readonly why: string;
  /** A machine with its name joins in the same run. */
  readonly isReplaced?: boolean;
  /** For `up`: all machines that leave, in order, after the missing ones have joined. */
  readonly leaving?: readonly MachineSpec[];
}

/** For an unreachable machine, only the steps that other machines can do. Pure. */
export function retireSteps(
  spec: ClusterSpec,
  observed: Observation,
  backend: Backend,
  retirement: Retirement,
): Step[] {
  const { machine, why, isReplaced = false } = retirement;
  const { name } = machine;
  const view = clusterView(spec, observed);
  const { facts, node, member, state } = view.machine(name);
  const step = (isDue: unknown, id: string, title: string, run: Step['run'], more: Partial<Step> = {}): Step[] =>
    isDue ? [{ id: `${name}/${id}`, lane: SERIAL_LANE, machine: name, title, why, run, ...more }] : [];
  const leave = (isDue: unknown) =>
    step(isDue, 'leave-etcd', `remove its member ${member?.id ?? ''} from etcd`, (c, t) => leaveEtcd(c, t, machine), {
      disruption: { machine: name, kind: 'remove' },
    });
  // If etcd is unreachable, the quorum gate refuses the removal, so no other step may run before it.
  if (runsEtcd(spec, machine) && !isPresent(observed.etcd) && view.life !== 'new') return leave(true);
  const deletes = (fleet: Fleet) => (state === 'absent' ? ['/'] : backend.wipe.deletes(fleet, facts));
  const canDrain = (one: MachineSpec) => view.machine(one.name).node !== undefined && !isDead(spec, observed, one);
  const isAlive = canDrain(machine);
  const volumes = leavingVolumes(spec, observed, { ...retirement, deletes, isAlive: canDrain });
  const drain: Step['run'] = async (ctx, tools) => {
    const moved = [...(await volumes.move(ctx, tools))];
    // The user has removed the machine, so pods without a controller are deleted too.
    const outage = { machine, what: 'drain', drain: { force: true, isNeeded: true } } as const;
    await takeOut(ctx, tools, { ...outage, mode: modeFor(spec, observed, machine) });
    // A claim may have been provisioned just before the cordon.
    moved.push(...(await volumes.move(ctx, tools)));
    const keep = isReplaced ? awaitedAgain(deletes(tools.fleet).includes('/')) : undefined;
    await awaitApplications(ctx, tools, name, { isRetiring: true, keep });
    return moved.length === 0 ? undefined : { volumes: moved };
  };
  const stop: Step['run'] = async (ctx, tools) => {
    await stopApi(ctx, tools, name, 'aside');
    // quorate's own load balancers know every control plane, so this machine is not why they fail.
    if (loadBalancers(spec).length === 0 || observed.endpoint?.ready) await requireEndpointWithout(ctx, tools, name);
  };
  let isWiped = false;
  const wipe: Step['run'] = async (ctx, { fleet, observe }) => {
    if (isWiped) return;
    // Its own facts are from before its manifests were moved, which say where its keys are.
    const machines = { ...(await observe(ctx, [])).machines, [name]: { name, state, facts } };
    await backend.refuseLastKeys(ctx, fleet, spec, { ...observed, machines }, machine);
    isWiped = await backend.wipe.run(ctx, fleet, spec, observed, machine);
  };
  const remove: Step['run'] = async (ctx, tools) => {
    await endMoves(ctx, tools, name, 'leave');
    if ((await writersLeft(ctx, tools, name)).length > 0) {
      // They outlive their kubelet, so only the wipe stops them.
      if (facts !== undefined || tools.fleet.provider) {
        await volumes.requireGivenUp(ctx, tools);
        await wipe(ctx, tools);
      }
      if (facts !== undefined && !isWiped) throw unstoppedError(name);
      await releaseVolumes(ctx, tools, name);
    }
    await removeNode(ctx, tools, name, facts !== undefined && !isWiped);
  };
  return [
    ...step(isAlive, 'drain', 'drain its node', drain, { replacesPods: true, ...volumes.ofDrain }),
    ...step(machine.role === 'control-plane' && facts, 'stop-api', 'stop its API server gracefully', stop, {
      explain: (c, t) => explainEarlyStop(c, t.fleet, name),
    }),
    ...leave(member),
    ...step(node, 'node', 'remove its node from Kubernetes', remove, {
      explain: state === 'absent' ? volumes.ofWipe.explain : undefined,
      irreversible: async (c, t, isDue) => [
        ...(await podsFreed(c, t, { name, facts, isReplaced, isDrained: isAlive }, isDue)),
        ...(await volumes.outOfReach(c, t)),
      ],
    }),
    ...step(state !== 'absent', 'wipe', backend.wipe.title, wipe, volumes.ofWipe),
  ];
}

function unstoppedError(name: string): QuorateError {
  return new QuorateError('MACHINE_UNREACHABLE', `${name} has become unreachable before its pods were stopped`, {
    hint: 'run the same command again',
  });
}

/** What the run waits for once the new machine has joined. What had its data on the old disk cannot recover. */
function awaitedAgain(losesDisk: boolean): (entry: PendingRecovery) => PendingRecovery {
  return ({ workloads, excused, replicas }) => ({
    workloads: workloads.filter(({ hasClaims }) => !(losesDisk && hasClaims)),
    daemons: [],
    stoppedPods: true,
    excused: losesDisk ? undefined : excused,
    replicas: losesDisk ? undefined : replicas,
    isReplaced: true,
  });
}

/** True if its pods cannot terminate gracefully. A machine that quorate cannot reach may still reach the API. */
export function isDead(spec: ClusterSpec, observed: Observation, machine: MachineSpec): boolean {
  const { state, node, facts, member } = clusterView(spec, observed).machine(machine.name);
  if (state === 'absent' || state === 'stopped') return true;
  // A Node stays Ready for most of a minute. A lost member on an empty host shows the loss sooner.
  if (node?.ready)
    return member?.isUp === false && facts?.hasEtcdData === false && !facts.units['kubelet.service']?.active;
  return facts === undefined || (runsEtcd(spec, machine) && member?.status === undefined);
}

/** Call it after the quorum gate. Throws ETCD_UNAVAILABLE, ETCD_QUORUM_AT_RISK. */
export async function leaveEtcd(ctx: Context, tools: Toolbox, machine: MachineSpec): Promise<void> {
  await handOverLeadership(ctx, tools.fleet.machine(machine.name));
  const { members, own, via } = await awaitHealthyEtcd(ctx, tools, machine);
  if (own !== undefined) await removeEtcdMember(ctx, tools, members, { member: own, via });
}

/** A kubelet would register its Node again after a restart, so it stops first. */
export async function removeNode(ctx: Context, tools: Toolbox, name: string, isReachable: boolean): Promise<void> {
  const stop = ['systemctl', 'stop', 'kubelet.service'];
  if (isReachable) await tools.fleet.machine(name).exec(ctx, stop, { allowFailure: true, timeoutMs: 120_000 });
  await deleteNode(await tools.kube(ctx), name);
  tools.run.cordons.delete(name);
}
