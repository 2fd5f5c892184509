// Takes a machine out of service, and brings it back. All of it is idempotent. ADR 0023.

import type { V1Pod } from '../../cluster/kube/api-types.ts';
import { COMPONENT_LEASES } from '../../cluster/kube/elections.ts';
import { CORDON_MARK, cordonNode, uncordonNode } from '../../cluster/nodes/cordon.ts';
import type { DrainOptions, DrainReport } from '../../cluster/nodes/drain.ts';
import { patchNode } from '../../cluster/nodes/nodes.ts';
import { named, readNodes } from '../../cluster/observe/read-kube.ts';
import type { Observation } from '../../cluster/observed.ts';
import type { ObservedNode } from '../../cluster/observed-kube.ts';
import { drainActionFor } from '../../cluster/pods/pods.ts';
import { clusterView, runsEtcd } from '../../cluster/view/view.ts';
import type { Context } from '../../core/context.ts';
import { findByName } from '../../core/per-object.ts';
import { isPresent } from '../../core/reading.ts';
import { abbreviateNames } from '../../core/text.ts';
import { sleep } from '../../core/time/wait.ts';
import { withLeavingMachines } from '../../machines/fleet.ts';
import {
  EXCLUDE_FROM_LOAD_BALANCERS,
  EXCLUDED_FOR_DRAIN,
  EXCLUDED_FOR_REBOOT,
} from '../../node/kubelet/node-labels.ts';
import { type ClusterSpec, controlPlanes, isNode, type MachineSpec, workloadMachines } from '../../spec/types.ts';
import { throughGate } from '../applications/gate.ts';
import { awaitApplications } from '../applications/recovery.ts';
import { returnToBalancers, takeOutOfBalancers } from '../load-balancers/balancer-rotation.ts';
import { awaitBalancer } from '../load-balancers/external-balancer.ts';
import { withdrawRoutes } from '../load-balancers/withdraw-routes.ts';
import { handOverLeadership, handOverLeases, handOverVirtualIp } from '../machine/hand-over.ts';
import { type ChangeMode, rulesOf } from '../plan/modes.ts';
import type { Disruption, Toolbox } from '../plan/toolbox.ts';
import type { WorkloadBaseline } from '../plan/workload-record.ts';
import { endMoves } from '../volumes/move/finish.ts';
import { emptyNode } from './empty-node.ts';
import { cleanUpDrain } from './failed-drain.ts';

/** For MetalLB to announce its addresses from another node, and for neighbours to learn that. */
const ANNOUNCEMENT_MS = 2_000;

/** What stops on a machine. */
export interface Outage {
  readonly machine: Pick<MachineSpec, 'name' | 'role'>;
  /** Names the action in errors. */
  readonly what: string;
  /** Absent: the node is not drained. */
  readonly drain?: Drain;
  /** Pods that stop although no drain evicts them. */
  readonly alsoStops?: (pod: V1Pod) => boolean;
  /** Components of the control plane that stop: `etcd`, `kube-apiserver`. */
  readonly components?: readonly string[];
  /** Its API server keeps running, but must get no requests. */
  readonly isCutOff?: boolean;
  /** The whole machine stops, with its addresses. */
  readonly isOff?: boolean;
  readonly disruption?: Disruption;
  /** A normal run can repair one machine. */
  readonly mode?: ChangeMode;
}

export interface Drain extends Pick<Partial<DrainOptions>, 'force' | 'only' | 'deadlineMs'> {
  /** The pods must go even if the node is not Ready. Otherwise they stay, because its kubelet cannot end them. */
  readonly isNeeded?: true;
  /** Nothing stops the pods afterwards, so sole writers go too, once the machine is known to be off. */
  readonly freesWriters?: true;
  /** The cordon is the user's, and no later run removes it. */
  readonly isUsers?: true;
}

/** A single node has no place for its pods, and nothing is drained while the API is down. */
export function canDrain({ kube }: Observation, { name }: Pick<MachineSpec, 'name'>): boolean {
  return isPresent(kube) && findByName(kube.nodes, name) !== undefined && kube.nodes.length > 1;
}

/** `repair` if the API is down, or the machine's etcd member or API server. A node that is not Ready shows later. */
export function modeFor(spec: ClusterSpec, observed: Observation, machine: MachineSpec): ChangeMode {
  const { member } = clusterView(spec, observed).machine(machine.name);
  const server = observed.apiServers.find((one) => one.machine === machine.name);
  return !isPresent(observed.kube) || member?.isUp === false || server?.ready === false ? 'repair' : 'normal';
}

/** Throws APPLICATIONS_NOT_READY, DRAIN_BLOCKED, and the errors of the quorum gate. It then lifts its own cordon. */
export async function takeOut(ctx: Context, tools: Toolbox, outage: Outage): Promise<DrainReport> {
  const { name } = outage.machine;
  const movesPods = concernsApplications(tools, outage);
  // A user may have cordoned the node since the plan was made.
  const [node] = movesPods ? await readNodes(await tools.kube(ctx), named(name)) : [];
  try {
    const drained = movesPods ? await movePods(ctx, tools, outage, node) : undefined;
    if (drained && outage.isOff) await leaveServiceBalancers(ctx, tools, outage);
    // Another member may have failed while applications were waited for.
    if (drained && outage.disruption) await tools.checkQuorumGate(ctx, outage.what, outage.disruption);
    await handOverRoles(ctx, tools, outage);
    return drained ?? { evicted: [], left: [] };
  } catch (error) {
    // The user's cordon stays, but a drain that is refused before it must give the routes back.
    const hasOwnMarks = !outage.drain?.isUsers || tools.fleet.spec.services?.bgp !== undefined;
    // Under the cordon of an earlier attempt, the machine may be half changed.
    await cleanUpDrain(ctx, tools, name, error, node?.schedulable && hasOwnMarks ? returnNode : undefined);
    throw error;
  }
}

/** Undoes takeOut, and waits until applications have recovered. Throws APPLICATIONS_NOT_READY. */
export async function bringBack(ctx: Context, tools: Toolbox, outage: Outage): Promise<void> {
  const { machine, components = [] } = outage;
  if (leavesBalancers(tools, outage)) await returnToBalancers(ctx, tools, machine.name);
  if (isNode(machine)) await returnNode(ctx, tools, machine.name);
  if (isBalanced(tools, machine) && components.includes('kube-apiserver'))
    await awaitBalancer(ctx, tools.fleet, [machine.name]);
  if (concernsApplications(tools, outage)) await awaitApplications(ctx, tools, machine.name);
}

/** For a machine that stays unhealthy. With its health check back, HAProxy uses the API server once it is ready. */
export async function abandon(ctx: Context, tools: Toolbox, outage: Outage): Promise<void> {
  if (!ctx.signal.aborted && leavesBalancers(tools, outage)) await returnToBalancers(ctx, tools, outage.machine.name);
}

function concernsApplications({ fleet }: Toolbox, outage: Outage): boolean {
  const { machine, drain, alsoStops } = outage;
  const hasRules = (fleet.spec.rollingUpdate?.waitFor?.length ?? 0) > 0;
  return (isNode(machine) && (drain ?? alsoStops) !== undefined) || (hasRules && rulesOf(outage).expectsHealth);
}

async function movePods(ctx: Context, tools: Toolbox, outage: Outage, node?: ObservedNode): Promise<DrainReport> {
  const { machine, drain, alsoStops } = outage;
  const { name } = machine;
  const expectsHealth = rulesOf(outage).expectsHealth && rulesOf(tools.run).expectsHealth && node?.ready !== false;
  const leave = async (workloads: readonly WorkloadBaseline[]): Promise<DrainReport> => {
    if (drain === undefined || node === undefined || !(node.ready || drain.isNeeded)) return { evicted: [], left: [] };
    tools.run.cordons.set(name, { cordoned: true });
    if (node.schedulable && !drain.isUsers) await cordonNode(await tools.kube(ctx), name, CORDON_MARK);
    const withdrawal = { node: name, isReboot: outage.isOff === true, expectsHealth };
    await withdrawRoutes(ctx, tools, withdrawal);
    const report = await emptyNode(ctx, tools, name, workloads, { ...drain, expectsHealth });
    // A node that had the only pod of a Service has kept its routes until here.
    const dependents = await withdrawRoutes(ctx, tools, withdrawal);
    if (dependents.length > 0)
      ctx.emit('warning', { text: `no node but ${name} announces ${abbreviateNames(dependents)} by BGP` });
    return report;
  };
  if (!expectsHealth) return leave([]);
  const isEvicted = (pod: V1Pod) =>
    drain !== undefined && drainActionFor(pod) !== 'skip' && (drain.only?.(pod) ?? true);
  const stops = node && (drain ?? alsoStops) && ((pod: V1Pod) => isEvicted(pod) || alsoStops?.(pod) === true);
  const isResumed = node?.cordonedFor === CORDON_MARK;
  return throughGate(ctx, tools, { machine: name, stops, isResumed, isCordoned: node?.schedulable === false }, leave);
}

/** The label also keeps addresses away after the boot, until the node forwards packets again. */
async function leaveServiceBalancers(
  ctx: Context,
  tools: Toolbox,
  { machine: { name }, drain }: Outage,
): Promise<void> {
  if (drain === undefined || workloadMachines(tools.fleet.spec).every((other) => other.name === name)) return;
  const kube = await tools.kube(ctx);
  const [node] = await readNodes(kube, named(name));
  if (node === undefined || node.labels[EXCLUDE_FROM_LOAD_BALANCERS] !== undefined) return;
  await patchNode(kube, name, { labels: { [EXCLUDE_FROM_LOAD_BALANCERS]: EXCLUDED_FOR_REBOOT } });
  await sleep(ANNOUNCEMENT_MS, ctx);
}

/** Moves the virtual IP, etcd's leadership, the leases and the API's clients away from what stops. */
export async function handOverRoles(ctx: Context, tools: Toolbox, outage: Outage): Promise<void> {
  const { fleet } = tools;
  const { machine, components = [] } = outage;
  // A leader that loses its API server cannot release its lease.
  const leases = COMPONENT_LEASES.filter((name) => components.includes(name) || components.includes('kube-apiserver'));
  if (outage.isOff) await handOverVirtualIp(ctx, fleet, machine.name);
  if (components.includes('etcd')) await handOverLeadership(ctx, fleet.machine(machine.name));
  if (rulesOf(outage).expectsHealth) await handOverLeases(ctx, tools, machine.name, leases);
  if (leavesBalancers(tools, outage)) await takeOutOfBalancers(ctx, tools, machine.name);
}

/** All components of the control plane that a machine runs. */
export function componentsOf(spec: ClusterSpec, machine: MachineSpec): readonly string[] {
  return [
    ...(runsEtcd(spec, machine) ? ['etcd'] : []),
    ...(machine.role === 'control-plane' ? ['kube-apiserver', ...COMPONENT_LEASES] : []),
  ];
}

/** Its clients have another API server to go to. */
export function isBalanced({ fleet }: Pick<Toolbox, 'fleet'>, { role }: Pick<MachineSpec, 'role'>): boolean {
  return role === 'control-plane' && controlPlanes(withLeavingMachines(fleet.spec, fleet.leaving)).length > 1;
}

function leavesBalancers(tools: Toolbox, { machine, components = [], isCutOff = false }: Outage): boolean {
  return isBalanced(tools, machine) && (isCutOff || components.includes('kube-apiserver'));
}

/** True if the label is quorate's to remove. That of a drain stays under the user's cordon. */
export function isExcluded({ labels, schedulable, cordonedFor }: ObservedNode): boolean {
  const reason = labels[EXCLUDE_FROM_LOAD_BALANCERS];
  if (reason === EXCLUDED_FOR_DRAIN) return schedulable || cordonedFor === CORDON_MARK;
  return reason === EXCLUDED_FOR_REBOOT;
}

/** A cordon or label that the user has set stays. */
export async function returnNode(ctx: Context, tools: Toolbox, name: string): Promise<void> {
  const kube = await tools.kube(ctx);
  const [node] = await readNodes(kube, named(name));
  if (node?.cordonedFor === CORDON_MARK) {
    // A killed move may have left a volume where no pod can mount it. This run's own moves clean up themselves.
    if (!tools.run.moving.has(name)) await endMoves(ctx, tools, name, 'pause');
    await uncordonNode(kube, name);
  }
  tools.run.cordons.delete(name);
  if (node && isExcluded(node)) await patchNode(kube, name, { labels: { [EXCLUDE_FROM_LOAD_BALANCERS]: null } });
}
