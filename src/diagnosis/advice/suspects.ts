// Machines that are broken for a reason that no rule knows: how they differ from their peers, and the last resorts.

import { isInApi } from '../../cluster/advice/remedies.ts';
import type { Situation, SituationId } from '../../cluster/findings/finding.ts';
import type { ConditionProblem } from '../../cluster/findings/views.ts';
import { machinesOf } from '../../cluster/findings/where.ts';
import type { Observation } from '../../cluster/observed.ts';
import { clusterView } from '../../cluster/view/view.ts';
import { type ClusterSpec, controlPlanes, type MachineSpec } from '../../spec/types.ts';
import type { Symptoms } from '../peers/compare.ts';
import type { Comparison } from '../peers/gather.ts';
import type { LastResort } from './last-resort.ts';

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
  unexplained: readonly ConditionProblem[],
): readonly string[] {
  return [
    ...suspectNames(situations, unexplained).slice(0, MOST_SUSPECTS),
    ...(unexplained.length > 0 ? controlPlanes(spec).map(({ name }) => name) : []),
  ];
}

/** The machines with a symptom, or with a problem that no situation explains. Pure. */
export function suspectNames(
  situations: readonly Situation[],
  unexplained: readonly ConditionProblem[],
): readonly string[] {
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
  unexplained: readonly ConditionProblem[],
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

export const errorsOf = ({ found, lastError }: Situation): string => [...found, lastError?.text ?? ''].join('\n');

const LOST_CONNECTION = /dial (tcp|udp)|i\/o timeout|Client\.Timeout|no route to host/;

const NO_RESPONSE = /time(d )?out|deadline exceeded|stopped posting|does not respond|\/readyz: |probe failed/i;

export function symptomsOf(situations: readonly Situation[]): Symptoms {
  const text = situations.map(errorsOf).join('\n');
  const isNetwork = situations.some(({ id }) => OF_NETWORK.includes(id)) || LOST_CONNECTION.test(text);
  const components = situations.flatMap(({ layer }) =>
    layer === 'runtime' ? 'containerd' : layer === 'kubelet' ? 'kubelet' : [],
  );
  return { text, isNetwork, isUnresponsive: NO_RESPONSE.test(text), components };
}
