// The plan as data: what `quorate plan` prints are the steps that `quorate up` runs.
import type { KubeClient } from '../../cluster/kube/client.ts';
import { connectKube } from '../../cluster/kube/connect.ts';
import { withFormerNetwork } from '../../cluster/observe/former-network.ts';
import type { Observed } from '../../cluster/observe/observed.ts';
import { afterAction, describeQuorum, mayDisrupt } from '../../cluster/quorum.ts';
import { clusterView } from '../../cluster/view.ts';
import { mapLimit } from '../../core/concurrency.ts';
import type { Context } from '../../core/context.ts';
import { hasCode } from '../../core/errors.ts';
import type { Fleet } from '../../machines/fleet.ts';
import { type ClusterSpec, etcdMachines, publicUrl } from '../../spec/types.ts';
import { PHASES } from '../phases/index.ts';
import type { Disruption, Phase, Step } from '../step.ts';
import { refuseImpossibleChanges } from './guard.ts';

/** A phase that has something to do. */
export interface PlannedPhase {
  readonly phase: Phase;
  readonly steps: readonly PlannedStep[];
}

interface PlannedStep extends Step, Pick<PlanStep, 'reverts' | 'warnings'> {}

/** Pure. Throws as refuseImpossibleChanges, and what phases throw when they must not touch a machine. */
export function makePlan(
  wanted: ClusterSpec,
  observed: Observed,
  phases: readonly Phase[] = PHASES,
  earlier: readonly Phase[] = [],
): PlannedPhase[] {
  refuseImpossibleChanges(wanted, observed, [...earlier, ...phases]);
  const spec = withFormerNetwork(wanted, observed);
  const isNew = clusterView(spec, observed).life === 'new';
  return phases
    .filter(({ isForLiving }) => !isNew || !isForLiving)
    .map((phase) => ({ phase, steps: phase.plan(spec, observed) }))
    .filter(({ steps }) => steps.length > 0);
}

/** Machines that are asked at the same time. */
const EXPLAINED_AT_ONCE = 16;

/** Adds the details that need another look at machines or the API. Leaves out those that fail. */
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
    try {
      const more = (await step.explain?.(ctx, { fleet, kube })) ?? [];
      const parts = more.map((detail) => (typeof detail === 'string' ? { text: detail } : detail));
      const lines = parts.flatMap((part) => ('text' in part ? [part.text] : []));
      const reverts = parts.flatMap((part) => ('reverts' in part ? [part.reverts] : []));
      const warnings = parts.flatMap((part) => ('warning' in part ? [part.warning] : []));
      return {
        ...step,
        ...(lines.length === 0 ? {} : { details: [...(step.details ?? []), ...lines] }),
        ...(reverts.length === 0 ? {} : { reverts }),
        ...(warnings.length === 0 ? {} : { warnings }),
      };
    } catch (error) {
      if (hasCode(error, 'ABORTED')) throw error;
      return step;
    }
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
  /** Files that people have changed by hand: the step writes them again. */
  readonly reverts?: readonly string[];
  /** What it would break, such as pods that a new Pod Security level refuses. */
  readonly warnings?: readonly string[];
  /** It takes a part of the control plane down or changes etcd's members, so it has to pass the quorum gate. */
  readonly disruptive: boolean;
  /** What the gate will count: `3 voters, 1 planned down, tolerance left 0`. */
  readonly quorum?: string;
}

export interface PlanReport {
  readonly cluster: string;
  readonly kubernetesVersion: string;
  readonly endpoint: string;
  /** `3 voters, quorum 2, tolerates 1 failure`. */
  readonly quorum: string;
  readonly changes: number;
  readonly phases: readonly { readonly id: string; readonly title: string; readonly steps: readonly PlanStep[] }[];
  /** Machines that do not answer. */
  readonly skipped: readonly { readonly name: string; readonly reason: string }[];
}

export function planReport(spec: ClusterSpec, observed: Observed, planned: readonly PlannedPhase[]): PlanReport {
  let { votes } = clusterView(spec, observed);
  // Each step finds the members as the steps before it leave them.
  const countVotes = (disruption: Disruption): string => {
    const { reason } = mayDisrupt(votes, { ...disruption, outageAccepted: true });
    votes = afterAction(votes, disruption);
    return reason;
  };
  const phases = planned.map(({ phase, steps }) => ({
    id: phase.id,
    title: phase.title,
    steps: steps.map(({ id, machine, title, why, details, reverts, warnings, disruption }) => ({
      id,
      machine,
      title,
      why,
      details,
      reverts,
      warnings,
      disruptive: disruption !== undefined,
      ...(disruption === undefined ? {} : { quorum: countVotes(disruption) }),
    })),
  }));
  return {
    cluster: spec.name,
    kubernetesVersion: spec.kubernetesVersion,
    endpoint: publicUrl(spec.endpoint),
    quorum: describeQuorum(etcdMachines(spec).length),
    changes: phases.reduce((sum, { steps }) => sum + steps.length, 0),
    phases,
    skipped: skippedMachines(spec, observed),
  };
}

/** Not those that leave the cluster: the others can remove them without an answer. */
export function skippedMachines(spec: ClusterSpec, observed: Observed): PlanReport['skipped'] {
  return spec.machines.flatMap(({ name }) => {
    const { state, error } = observed.machines[name] ?? {};
    return state === 'unreachable' ? [{ name, reason: error?.message ?? 'does not answer' }] : [];
  });
}
