// Compares broken machines with their peers, and reads what a reboot or a rebuild of each would cost.

import { isInApi } from '../../cluster/advice/remedies.ts';
import type { Situation } from '../../cluster/findings/finding.ts';
import type { ConditionProblem } from '../../cluster/findings/views.ts';
import { machinesOf } from '../../cluster/findings/where.ts';
import { connectKube } from '../../cluster/kube/connect.ts';
import type { Observation } from '../../cluster/observed.ts';
import { podsOnNode } from '../../cluster/pods/pods.ts';
import { evidenceOf } from '../../cluster/view/evidence.ts';
import { clusterView } from '../../cluster/view/view.ts';
import { isOnNode, readVolumes } from '../../cluster/volumes/volumes.ts';
import type { Context } from '../../core/context.ts';
import { isPresent } from '../../core/reading.ts';
import { escapeControlCharacters } from '../../core/terminal/escape.ts';
import { throwIfAborted } from '../../core/time/wait.ts';
import type { Fleet } from '../../machines/fleet.ts';
import { type ClusterSpec, isNode, type MachineSpec } from '../../spec/types.ts';
import { type PodsAndVolumes, reboot, rebuild } from '../advice/last-resort.ts';
import {
  type ComparedMachines,
  errorsOf,
  isSymptom,
  machinesToCompare,
  type SuspectReport,
  symptomsOf,
} from '../advice/suspects.ts';
import { type Comparison, compareWithPeers, NO_PEERS, readProfiles } from '../peers/gather.ts';

/** Reads settings while probes wait. Nobody waits for a machine that the probes then take out of the comparison. */
export function prefetchProfiles(
  ctx: Context,
  fleet: Fleet,
  observed: Observation,
  { broken, healthy }: ComparedMachines,
): void {
  void Promise.allSettled([readProfiles(ctx, fleet, observed, [...broken, ...healthy], healthy)]);
}

/** Throws only ABORTED. */
export async function examineSuspects(
  ctx: Context,
  fleet: Fleet,
  observed: Observation,
  situations: readonly Situation[],
  unexplained: readonly ConditionProblem[],
): Promise<readonly SuspectReport[]> {
  const { spec } = fleet;
  const { broken, healthy } = machinesToCompare(spec, observed, situations, unexplained);
  const about = ({ name }: MachineSpec) => situations.filter((one) => isSymptom(one) && machinesOf(one).includes(name));
  const suspects = broken.map((machine) => ({ machine, ...symptomsOf(about(machine)) }));
  const comparisons = await compareWithPeers(ctx, fleet, observed, suspects, healthy);
  const reports = await Promise.all(
    suspects.map(async ({ machine }, at): Promise<SuspectReport> => {
      const own = about(machine).filter((one) => machinesOf(one).length === 1);
      const comparison = comparisons[at] as Comparison;
      if (own.length === 0) return { ...comparison, lastResorts: [] };
      const held = await readPodsAndVolumes(ctx, fleet, observed, machine);
      // If no other machine works, a new one would fail too.
      const isBroken = comparison.peers.length > 0 && own.some((one) => blames(spec, observed, one, machine.name));
      const lastResorts = [reboot, ...(isBroken ? [rebuild] : [])].map((one) => one(fleet, observed, machine, held));
      return { ...comparison, lastResorts: escapeControlCharacters(lastResorts) };
    }),
  );
  // What fails on all machines alike follows from the cause in the API.
  const hasApiCause = situations.some(({ place }) => isInApi(place));
  return reports.filter(({ unchecked }) => !hasApiCause || !unchecked.includes(NO_PEERS));
}

function blames(spec: ClusterSpec, observed: Observation, situation: Situation, machine: string): boolean {
  const { id, layer, lastError } = situation;
  // A kubelet that is cut off logs all kinds of errors, so the reason of its Node counts too.
  // MemoryPressure, in the layer `machine`, comes from pods, and a rebuild would not end it.
  const error = layer === 'kubelet' ? errorsOf(situation) : (lastError?.text ?? errorsOf(situation));
  const isOwn = id === 'node-broken' && (layer !== 'machine' || lastError !== undefined);
  return isOwn && evidenceOf(spec, observed, { what: 'machine', machine, error }) !== undefined;
}

/** Undefined if the API does not tell. Throws only ABORTED. */
async function readPodsAndVolumes(
  ctx: Context,
  fleet: Fleet,
  observed: Observation,
  machine: MachineSpec,
): Promise<PodsAndVolumes | undefined> {
  if (!isNode(machine)) return { pods: [], volumes: [] };
  if (!isPresent(observed.kube)) return undefined;
  const { node } = clusterView(fleet.spec, observed).machine(machine.name);
  try {
    const kube = await connectKube(ctx, fleet);
    const [pods, volumes] = await Promise.all([podsOnNode(kube, machine.name), readVolumes(kube)]);
    return { pods, volumes: volumes.filter((volume) => isOnNode(volume, machine.name, node)) };
  } catch {
    throwIfAborted(ctx);
    return undefined;
  }
}
