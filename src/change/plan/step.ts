import { refuseWrongClock } from '../../cluster/machines/clocks.ts';
import { hasReadApi, type Observation, type Observed, whyUnread } from '../../cluster/observed.ts';
import type { Context } from '../../core/context.ts';
import type { Fleet } from '../../machines/fleet.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import type { AffectedVolume } from './affected-volumes.ts';
import type { Declared } from './irreversible.ts';
import type { Disruption, Toolbox } from './toolbox.ts';

/** The lane for changes of running machines, one at a time. */
export const SERIAL_LANE = 'one-at-a-time';

export const SERVING_LANE = 'serving-certificates';

/** `reverts`: a file whose manual changes are overwritten. `warning`: printed once, above the plan. */
export type StepDetail =
  | string
  | { readonly text: string; readonly reverts: string }
  | { readonly warning: string }
  | { readonly text: string; readonly volume: AffectedVolume }
  /** A Service that the step's drain interrupts. Without `text`, it has no line of its own. */
  | { readonly text?: string; readonly interrupts: string };

/** Something that a step overwrites or deletes. A saved plan keeps only digests of the values. */
export interface Target {
  /** Unique on the step's machine. */
  readonly name: string;
  /** Identifies its present state. Undefined: it does not exist. */
  readonly from: string | undefined;
  readonly to?: string;
  /** Identifies the manual changes that it has. */
  readonly byHand?: string;
}

/**
 * Why a saved plan need not list a step. on-this-host: it only prepares the operator's host. follow-up: it waits for
 * other steps, checks them or cleans up after them.
 */
export type Implied = 'on-this-host' | 'follow-up';

/** One unit of work. It must be idempotent, because a run can be killed halfway. */
export interface Step<T = unknown> {
  /** Unique within its phase: `cp1/kubelet`. */
  readonly id: string;
  /** Steps of one lane run in order, lanes in parallel. */
  readonly lane: string;
  readonly machine?: string;
  /** Imperative, for the plan: `write the etcd manifest`. */
  readonly title: string;
  readonly why: string;
  /** The step's sub-actions, if it has several that are rolled back together. */
  readonly details?: readonly string[];
  /** What a saved plan compares. Without them it compares the title, which must then not change by itself. */
  readonly targets?: readonly Target[];
  readonly isImplied?: Implied;
  readonly disruption?: Disruption;
  /** The step deletes pods, so the API must admit their replacements. */
  readonly replacesPods?: true;
  /** Details for the plan that need a query: pods that will move, lines of a file that change. */
  explain?(ctx: Context, tools: Pick<Toolbox, 'fleet' | 'kube'>): Promise<readonly StepDetail[]>;
  /**
   * What the step does that cannot be taken back. What cannot be ruled out counts. It is asked for the plan, before the
   * first change, and with `isDue` just before the step.
   */
  irreversible?(ctx: Context, tools: Pick<Toolbox, 'fleet' | 'kube'>, isDue: boolean): Promise<readonly Declared[]>;
  /** The result is passed to the caller of changeCluster. */
  run(ctx: Context, tools: Toolbox): Promise<T>;
}

/**
 * One kind of work on all machines that need it. Planned again just before it runs. `needs` says from what:
 * - absent: the machines alone.
 * - `api`: the API too. The phase is not planned until the API has been read.
 * - `cluster`: the same for the API and etcd.
 * - `best-effort`: both, but the phase can repair a cluster that is down, and is then planned without them.
 */
export type Phase<T = unknown> = RepairPhase<T> | ApiPhase<T>;
export type RepairPhase<T = unknown> = PhaseOf<T, Observation> & { readonly needs?: 'best-effort' };
export type ApiPhase<T = unknown> = PhaseOf<T, Observed> & { readonly needs: 'api' | 'cluster' };

interface PhaseOf<T, O> {
  readonly id: string;
  readonly title: string;
  /** It can bring back an API that is down (engine/repair-api.ts). */
  readonly startsApi?: true;
  /** It writes whole configurations, with the version, pod network and endpoint of cluster.yaml, as `up` does. */
  readonly writesConfiguration?: true;
  /** Its steps may issue certificates, which begin at this host's time. */
  readonly issuesCertificates?: true;
  /** Its steps are long and disrupt nothing, so they wait while this host reaches no machine. */
  readonly waitsForLink?: true;
  /** Why something else that it needs could not be read. */
  readonly lacks?: (observed: Observation) => string | undefined;
  /** The machine that the phase removes. It may come back with another address. */
  readonly retires?: string;
  /** Its change configures hosts for the new addresses that they have in cluster.yaml. */
  readonly takesNewAddresses?: true;
  /** Absent: every cluster. up/phases.ts sets it from the owner of the part that the phase changes. */
  readonly appliesTo?: (spec: ClusterSpec) => boolean;
  /** The list has the phase earlier too, so plans show it only there. */
  readonly isRepeat?: true;
  /** For all its steps. */
  readonly isImplied?: Implied;
  /** Updates the records of the operator's host, also if the phase has no steps. */
  readonly record?: (ctx: Context, fleet: Fleet) => Promise<void>;
  /** The phase is skipped for a new cluster. */
  readonly needsRunningCluster?: true;
  /** The cluster as its steps leave it, for the plan of later phases. A run observes the cluster instead. Pure. */
  readonly expected?: (spec: ClusterSpec, observed: Observation) => Observation;
  /** Read-only checks that need queries, before the confirmation of a plan with steps of this phase. Throws. */
  readonly precheck?: (ctx: Context, tools: Toolbox, observed: O) => Promise<void>;
  /**
   * Pure. `results`: what earlier steps have returned. Empty when there is nothing to do. Throws when it must not touch
   * a machine (PKI_CONFLICT, …).
   */
  readonly plan: (spec: ClusterSpec, observed: O, results?: readonly unknown[]) => readonly Step<T>[];
}

export function needsApi<T>(phase: Phase<T>): phase is ApiPhase<T> {
  return phase.needs === 'api' || phase.needs === 'cluster';
}

/** Why the phase cannot be planned from this observation. */
export function whyUnplanned(phase: Phase, observed: Observation): string | undefined {
  return (needsApi(phase) ? whyUnread(observed, phase.needs) : undefined) ?? phase.lacks?.(observed);
}

/** The phase with the observation that it accepts. Undefined: see whyUnplanned. */
export function withObserved<T>(phase: Phase<T>, observed: Observation): ReadyPhase<T> | undefined {
  const bind = <O>({ plan, precheck }: PhaseOf<T, O>, seen: O): ReadyPhase<T> => ({
    plan: (spec, results) => {
      const steps = plan(spec, seen, results);
      if (phase.issuesCertificates && steps.length > 0) refuseWrongClock(observed);
      return steps;
    },
    precheck: async (ctx, tools) => precheck?.(ctx, tools, seen),
  });
  if (whyUnplanned(phase, observed) !== undefined) return undefined;
  if (!needsApi(phase)) return bind(phase, observed);
  return hasReadApi(observed) ? bind(phase, observed) : undefined;
}

interface ReadyPhase<T> {
  plan(spec: ClusterSpec, results?: readonly unknown[]): readonly Step<T>[];
  precheck(ctx: Context, tools: Toolbox): Promise<void>;
}

export function isPhaseDue({ appliesTo, needsRunningCluster }: Phase, spec: ClusterSpec, isNew: boolean): boolean {
  return !(needsRunningCluster && isNew) && (appliesTo?.(spec) ?? true);
}
