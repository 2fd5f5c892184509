// Machines that are broken for a reason that no rule knows: how they differ from their peers, and the last resorts.

import { evidenceOf } from '../../cluster/evidence.ts';
import type { Problem } from '../../cluster/health/condition.ts';
import type { Situation, SituationId } from '../../cluster/health/finding.ts';
import { machinesOf } from '../../cluster/health/finding.ts';
import type { Observation } from '../../cluster/observe/observed.ts';
import { isInApi } from '../../cluster/remedies.ts';
import { clusterView } from '../../cluster/view.ts';
import type { Context } from '../../core/context.ts';
import { escapeControlCharacters } from '../../core/terminal/escape.ts';
import type { Fleet } from '../../machines/fleet.ts';
import { type ClusterSpec, controlPlanes, type MachineSpec } from '../../spec/types.ts';
import type { Symptoms } from '../peers/compare.ts';
import { type Comparison, compareWithPeers, NO_PEERS, readProfiles } from '../peers/gather.ts';
import { type LastResort, readHoldings, reboot, rebuild } from './last-resort.ts';

export interface SuspectReport extends Comparison {
  /** The cheaper one first. Empty if the fault may be elsewhere. */
  readonly lastResorts: readonly LastResort[];
  /** The setting that a finding names as the cause. `isCertain`: it is wrong anywhere, or an error points to it. */
  readonly cause?: { readonly text: string; readonly isCertain: boolean };
}

/** More broken machines than this have a common cause, which the first few show as well. */
const MOST_SUSPECTS = 4;
const OF_NETWORK: readonly SituationId[] = ['node-cut-off', 'services-unreachable', 'load-balancer-trouble'];
/** Without a repair, these know only a symptom. */
const SYMPTOMS: readonly SituationId[] = [
  ...OF_NETWORK,
  'node-broken',
  'addon-broken',
  'etcd-member-lost',
  'etcd-silent',
];

export const isSymptom = ({ id, kind, place }: Situation): boolean =>
  kind === 'inspect' && SYMPTOMS.includes(id) && !isInApi(place);

/** Whose paths are worth a probe. If nothing explains a failure, the cause may be between the control planes. Pure. */
export function pathSuspects(
  spec: ClusterSpec,
  situations: readonly Situation[],
  unexplained: readonly Problem[],
): readonly string[] {
  return [
    ...suspectNames(situations, unexplained).slice(0, MOST_SUSPECTS),
    ...(unexplained.length > 0 ? controlPlanes(spec).map(({ name }) => name) : []),
  ];
}

/** The machines with a symptom, or with a problem that no situation explains. Pure. */
export function suspectNames(situations: readonly Situation[], unexplained: readonly Problem[]): readonly string[] {
  const withSymptom = situations.filter(isSymptom).flatMap(machinesOf);
  return [...new Set([...withSymptom, ...unexplained.flatMap(({ machines }) => machines)])];
}

export interface ComparedMachines {
  readonly broken: readonly MachineSpec[];
  readonly healthy: readonly MachineSpec[];
}

/** A machine that is unreachable, or whose fault has a known cause, is in neither list. Pure. */
export function machinesToCompare(
  spec: ClusterSpec,
  observed: Observation,
  situations: readonly Situation[],
  unexplained: readonly Problem[],
): ComparedMachines {
  const view = clusterView(spec, observed);
  const reached = spec.machines.filter(({ name }) => observed.machines[name]?.facts !== undefined);
  const all = suspectNames(situations, unexplained);
  const names = all.filter((name) => observed.machines[name]?.facts !== undefined).slice(0, MOST_SUSPECTS);
  const troubled = [...situations.flatMap(machinesOf), ...all];
  return {
    broken: reached.filter(({ name }) => names.includes(name)),
    healthy: reached.filter(({ name }) => !troubled.includes(name) && view.machine(name).node?.ready !== false),
  };
}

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
  unexplained: readonly Problem[],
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
      const held = await readHoldings(ctx, fleet, observed, machine);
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

export const errorsOf = ({ found, lastError }: Situation): string => [...found, lastError?.text ?? ''].join('\n');

const LOST_CONNECTION = /dial (tcp|udp)|i\/o timeout|Client\.Timeout|no route to host/;

const NO_RESPONSE = /time(d )?out|deadline exceeded|stopped posting|does not respond|\/readyz: |probe failed/i;

export function symptomsOf(situations: readonly Situation[]): Symptoms {
  const text = situations.map(errorsOf).join('\n');
  const isNetwork = situations.some(({ id }) => OF_NETWORK.includes(id)) || LOST_CONNECTION.test(text);
  return { text, isNetwork, isUnresponsive: NO_RESPONSE.test(text) };
}

function blames(spec: ClusterSpec, observed: Observation, situation: Situation, machine: string): boolean {
  const { id, layer, lastError } = situation;
  // A kubelet that is cut off logs all kinds of errors. Pressure comes from pods.
  const error = layer === 'kubelet' ? errorsOf(situation) : (lastError?.text ?? errorsOf(situation));
  const isOwn = id === 'node-broken' && (layer !== 'machine' || lastError !== undefined);
  return isOwn && evidenceOf(spec, observed, { what: 'machine', machine, error }) !== undefined;
}
