// The plan as data: what `quorate plan` prints are the steps that `quorate up` runs.

import { afterAction, describeQuorum, mayDisrupt } from '../../cluster/etcd/quorum.ts';
import type { KubeClient } from '../../cluster/kube/client.ts';
import { connectKube } from '../../cluster/kube/connect.ts';
import type { Observation } from '../../cluster/observed.ts';
import { clusterView } from '../../cluster/view/view.ts';
import { mapLimit } from '../../core/concurrency.ts';
import type { Context } from '../../core/context.ts';
import type { Fleet } from '../../machines/fleet.ts';
import type { DefaultChange } from '../../spec/omitted-fields.ts';
import { type HeldWorkers, heldWorkersOf } from '../../spec/settings/held-workers.ts';
import { type ClusterSpec, etcdMachines, publicUrl } from '../../spec/types.ts';
import type { OpenCluster } from '../open/open-cluster.ts';
import { specInCluster } from '../open/upgrade-stage.ts';
import type { AffectedVolume } from '../plan/affected-volumes.ts';
import type { ChangePlan } from '../plan/change-plan.ts';
import { type Irreversible, withoutAction } from '../plan/irreversible.ts';
import { type ChangeMode, rulesOf } from '../plan/modes.ts';
import { isPhaseDue, type Phase, type Step, withObserved } from '../plan/step.ts';
import type { Disruption } from '../plan/toolbox.ts';
import { incompletePlan } from '../plan/warnings.ts';
import { checkGuards } from './guards/guard.ts';
import { unplanned } from './unplanned.ts';

/** A phase that has something to do. */
export interface PlannedPhase {
  readonly phase: Phase;
  readonly steps: readonly PlannedStep[];
}

interface PlannedStep extends Step, Pick<PlanStep, 'reverts' | 'warnings' | 'interrupts' | 'volumes'> {
  readonly declared?: readonly Irreversible[];
}

/** Pure. Throws the errors of the guards, and of phases that must not touch a machine. */
export function makePlan(
  wanted: ClusterSpec,
  observed: Observation,
  phases: readonly Phase[],
  { earlier = [], mode = 'normal' }: { readonly earlier?: readonly Phase[]; readonly mode?: ChangeMode } = {},
): PlannedPhase[] {
  checkGuards('planning', { spec: wanted, observed, phases: [...earlier, ...phases], mode });
  const spec = specInCluster(wanted, observed);
  const isNew = clusterView(spec, observed).life === 'new';
  const planned: PlannedPhase[] = [];
  let seen = observed;
  for (const phase of phases.filter((one) => !one.isRepeat && isPhaseDue(one, spec, isNew))) {
    const steps = withObserved(phase, seen)?.plan(spec) ?? [];
    if (steps.length === 0) continue;
    planned.push({ phase, steps });
    seen = phase.expected?.(spec, seen) ?? seen;
  }
  return planned;
}

export function planOf(
  spec: ClusterSpec,
  observed: Observation,
  { phases, expected, rest = [], mode }: ChangePlan,
): readonly PlannedPhase[] {
  return [
    ...makePlan(spec, observed, phases, { mode }),
    ...makePlan(spec, expected?.(observed) ?? observed, rest, { earlier: phases, mode }),
  ];
}

/** How many steps are explained in parallel. */
const EXPLAINED_AT_ONCE = 16;

/** Adds details that need a query to a machine or the API. A failed query adds a warning, unless it is for the gate. */
export async function explainPlan(
  ctx: Context,
  fleet: Fleet,
  planned: readonly PlannedPhase[],
): Promise<PlannedPhase[]> {
  let client: Promise<KubeClient> | undefined;
  const kube = () => {
    client ??= connectKube(ctx, fleet);
    return client;
  };
  const explain = async (step: Step): Promise<PlannedStep> => {
    const query = async () => (await step.explain?.(ctx, { fleet, kube })) ?? [];
    const [more, declared = []] = await Promise.all([
      query().catch(incompletePlan),
      step.irreversible?.(ctx, { fleet, kube }, false),
    ]);
    const parts = more.map((detail) => (typeof detail === 'string' ? { text: detail } : detail));
    const lines = parts.flatMap((part) => ('text' in part ? (part.text ?? []) : []));
    const reverts = parts.flatMap((part) => ('reverts' in part ? [part.reverts] : []));
    const warnings = parts.flatMap((part) => ('warning' in part ? [part.warning] : []));
    const interrupts = parts.flatMap((part) => ('interrupts' in part ? [part.interrupts] : []));
    const volumes = parts.flatMap((part) => ('volume' in part ? [part.volume] : []));
    return {
      ...step,
      ...(lines.length === 0 ? {} : { details: [...(step.details ?? []), ...lines] }),
      ...(reverts.length === 0 ? {} : { reverts }),
      ...(warnings.length === 0 ? {} : { warnings }),
      ...(interrupts.length === 0 ? {} : { interrupts }),
      ...(volumes.length === 0 ? {} : { volumes }),
      ...(declared.length === 0 ? {} : { declared: declared.map(withoutAction) }),
    };
  };
  const all = planned.flatMap(({ steps }) => steps);
  const explained = await mapLimit(all, EXPLAINED_AT_ONCE, explain);
  let next = 0;
  return planned.map(({ phase, steps }) => ({ phase, steps: steps.map((step) => explained[next++] ?? step) }));
}

/** One step as data. */
export interface PlanStep {
  readonly id: string;
  readonly machine?: string;
  readonly title: string;
  readonly why: string;
  readonly details?: readonly string[];
  /** Manually changed files that the step overwrites. */
  readonly reverts?: readonly string[];
  /** What the step would break, such as pods that a new Pod Security level refuses. */
  readonly warnings?: readonly string[];
  /** The Services that lose all their endpoints when the step drains its node, as `namespace/name`. */
  readonly interrupts?: readonly string[];
  /** The volumes whose data the step deletes or orphans. */
  readonly volumes?: readonly AffectedVolume[];
  /** What cannot be taken back, and needs a fence device or `--confirm`. */
  readonly irreversible?: readonly Irreversible[];
  /** The step stops a control plane component or changes etcd membership, so it must pass the quorum gate. */
  readonly disruptive: boolean;
  /** What the gate will count: `3 voters, 1 planned down, tolerance left 0`. */
  readonly quorum?: string;
}

export interface PlanReport {
  readonly cluster: string;
  readonly kubernetesVersion: string;
  /** Between the stages of an upgrade. */
  readonly heldWorkers?: HeldWorkers;
  /** Fields that cluster.yaml omits, and in which the cluster gets a new default. */
  readonly changedDefaults?: readonly DefaultChange[];
  readonly endpoint: string;
  /** `3 voters, quorum 2, tolerates 1 failure`. */
  readonly quorum: string;
  readonly changes: number;
  readonly phases: readonly { readonly id: string; readonly title: string; readonly steps: readonly PlanStep[] }[];
  /** Why steps may be missing: `cannot read the API: no API server is ready`. */
  readonly incomplete?: string;
  /** Unreachable machines. */
  readonly skipped: readonly { readonly name: string; readonly reason: string }[];
}

export function planReport(spec: ClusterSpec, observed: Observation, planned: readonly PlannedPhase[]): PlanReport {
  let { votes } = clusterView(spec, observed);
  // Each step is judged against the membership that the earlier steps leave.
  const countVotes = (disruption: Disruption): string => {
    const { reason } = mayDisrupt(votes, { ...disruption, outageAccepted: true });
    votes = afterAction(votes, disruption);
    return reason;
  };
  const phases = planned.map(({ phase, steps }) => ({
    id: phase.id,
    title: phase.title,
    steps: steps.map(
      ({ id, machine, title, why, details, reverts, warnings, interrupts, volumes, declared, disruption }) => ({
        id,
        machine,
        title,
        why,
        details,
        reverts,
        warnings,
        interrupts,
        volumes,
        irreversible: declared,
        disruptive: disruption !== undefined,
        ...(disruption === undefined ? {} : { quorum: countVotes(disruption) }),
      }),
    ),
  }));
  const heldWorkers = heldWorkersOf(specInCluster(spec, observed));
  return {
    cluster: spec.name,
    kubernetesVersion: spec.kubernetesVersion,
    ...(heldWorkers && { heldWorkers }),
    ...(spec.changedDefaults && { changedDefaults: spec.changedDefaults }),
    endpoint: publicUrl(spec.endpoint),
    quorum: describeQuorum(etcdMachines(spec).length),
    changes: phases.reduce((sum, { steps }) => sum + steps.length, 0),
    phases,
    skipped: skippedMachines(spec, observed),
  };
}

/** `explained`: from explainPlan. */
export function describePlan(
  { fleet, observed }: OpenCluster,
  plan: ChangePlan,
  explained: readonly PlannedPhase[],
): PlanReport {
  const report = planReport(fleet.spec, observed, explained);
  const [gap] = unplanned(fleet.spec, observed, [...plan.phases, ...(plan.rest ?? [])]);
  if (gap === undefined) return plan.incomplete === undefined ? report : { ...report, incomplete: plan.incomplete };
  return {
    ...report,
    incomplete: rulesOf(plan).readsApi ? gap.why : 'the other steps depend on what the API then shows',
  };
}

export function irreversibleIn({ phases }: Pick<PlanReport, 'phases'>): readonly Irreversible[] {
  return phases.flatMap(({ steps }) => steps.flatMap(({ irreversible = [] }) => irreversible));
}

/** Omits machines that are leaving: they can be removed while unreachable. */
export function skippedMachines(spec: ClusterSpec, observed: Observation): PlanReport['skipped'] {
  return spec.machines.flatMap(({ name }) => {
    const { state, error } = observed.machines[name] ?? {};
    return state === 'unreachable' ? [{ name, reason: error?.message ?? 'does not answer' }] : [];
  });
}
