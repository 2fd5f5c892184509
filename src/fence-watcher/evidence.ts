// Asks machines and devices about a node that the fence watcher suspects.

import { briefSigns, machineSigns, RENEWS_LEASE, readHeartbeat } from '../change/fencing/signs-of-life.ts';
import { firstResponding, type Responding } from '../change/fencing/switching.ts';
import { otherOperator } from '../change/records/operator-lock.ts';
import { observe } from '../cluster/observe/observe.ts';
import { lockedMachines } from '../cluster/observe/run.ts';
import type { Observation } from '../cluster/observed.ts';
import { clusterView, runsEtcd } from '../cluster/view/view.ts';
import type { Context } from '../core/context.ts';
import { findByName } from '../core/per-object.ts';
import type { Fleet } from '../machines/fleet.ts';
import { isInProgress, type ProbeResults } from './decide.ts';
import { readFirstDevice } from './early-power.ts';
import type { Sample, SampledNode } from './situation.ts';
import { readVitals } from './vitals.ts';

export interface GatheredProbeResults extends ProbeResults, Responding {
  /** The machines that hold the operator lock. */
  readonly observed: Observation;
}

/** Any two majorities share a machine, so the lock keeps two watchers apart. */
export function whyCutOff(fleet: Fleet, isReached: (machine: string) => boolean): string | undefined {
  const servers = lockedMachines(fleet);
  const reached = servers.filter(({ name }) => isReached(name)).length;
  if (reached > servers.length / 2) return undefined;
  return `the watcher reaches only ${reached} of ${servers.length} control-plane machines`;
}

/** `before`: from just before this run took the lock. Devices that did not respond then are not asked again. */
export async function gatherEvidence(
  ctx: Context,
  sample: Sample,
  node: SampledNode,
  before?: GatheredProbeResults,
): Promise<GatheredProbeResults> {
  // Only gatherBriefEvidence sets `witnesses`. It has just probed the machine, so only the fence device is asked again.
  // The caller notices if the kubelet has renewed its Lease meanwhile.
  if (before?.witnesses !== undefined) return { ...before, power: await readFirstDevice(ctx, node) };
  const { fleet, kube, nodes } = sample;
  // A login would wait for a hung disk, and the node's Lease already shows that the machine runs.
  const isKnownToRun = node.unreachableMs === undefined && !isInProgress(node.progress);
  const [cluster, answers, responding, vitals] = await Promise.all([
    askControlPlanes(ctx, fleet, node, nodes.filter(isInTrouble)),
    node.isFenced || isKnownToRun ? [] : machineSigns(ctx, fleet, node.observed, true),
    firstResponding(ctx, before?.switches ?? node.trusted),
    node.fault?.kind === 'not-ready' ? readVitals(ctx, fleet, node.name) : undefined,
  ]);
  const heartbeatMs = (await readHeartbeat(kube, node.name))?.renewedMs;
  const signs = before === undefined || before.heartbeatMs === heartbeatMs ? answers : [...answers, RENEWS_LEASE];
  const otherRun = before === undefined ? await otherOperator(ctx, fleet, cluster.observed) : undefined;
  return { ...responding, ...cluster, signs, heartbeatMs, vitals, otherRun };
}

/**
 * For a late node that its first device has reported as off. It does not check for another operator's run: taking the
 * lock finds that.
 */
export async function gatherBriefEvidence(
  ctx: Context,
  { fleet, nodes }: Sample,
  node: SampledNode,
): Promise<GatheredProbeResults> {
  const [cluster, probed, power] = await Promise.all([
    askControlPlanes(ctx, fleet, node, [node, ...nodes.filter(isInTrouble)]),
    briefSigns(ctx, fleet, node.observed),
    readFirstDevice(ctx, node),
  ]);
  return { ...cluster, ...probed, power, switches: node.trusted.slice(0, 1) };
}

const isInTrouble = ({ unreachableMs, fault }: SampledNode): boolean =>
  unreachableMs !== undefined || fault !== undefined;

/** `silent`: nodes that would only add their timeouts. */
async function askControlPlanes(
  ctx: Context,
  fleet: Fleet,
  node: SampledNode,
  silent: readonly SampledNode[],
): Promise<Pick<GatheredProbeResults, 'observed' | 'votes' | 'noQuorum'>> {
  const { spec } = fleet;
  const machine = findByName(spec.machines, node.name);
  const isVoter = machine !== undefined && runsEtcd(spec, machine);
  const machines = lockedMachines(fleet).filter(({ name }) => findByName(silent, name) === undefined);
  const observed = await observe(ctx, { ...fleet, machines }, { parts: isVoter ? ['etcd'] : [], skipPins: true });
  const { leader, votes } = clusterView(spec, observed);
  const noQuorum =
    whyCutOff(fleet, (name) => observed.machines[name]?.facts !== undefined) ??
    (isVoter && leader === undefined ? 'etcd reports no leader' : undefined);
  return { observed, votes, noQuorum };
}
