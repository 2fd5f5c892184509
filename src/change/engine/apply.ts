// Converges the cluster phase by phase. Each phase is planned again from a fresh observation just before it runs.

import { isStarting, type Observation, whyUnread } from '../../cluster/observed.ts';
import { clusterView } from '../../cluster/view/view.ts';
import type { Context } from '../../core/context.ts';
import { throwIfAborted } from '../../core/time/wait.ts';
import { syncMachines } from '../machine/sync-machines.ts';
import { specInCluster } from '../open/upgrade-stage.ts';
import { isPhaseDue, type Phase, type Step, whyUnplanned, withObserved } from '../plan/step.ts';
import type { Toolbox } from '../plan/toolbox.ts';
import { checkGuards } from './guards/guard.ts';
import { Observer } from './observer.ts';
import { runSteps } from './run-steps.ts';

export interface ApplyResult {
  /** Phases that had something to do. */
  readonly phases: readonly AppliedPhase[];
  /** What steps returned. */
  readonly results: readonly unknown[];
  /** The steps that ran, by stepKey. */
  readonly ran: ReadonlySet<string>;
  /** Machines that did not respond when a phase was planned, with the reason. */
  readonly missed: ReadonlyMap<string, string>;
}

interface AppliedPhase {
  readonly id: string;
  readonly title: string;
  readonly steps: number;
  readonly durationMs: number;
}

interface RunnerOptions {
  /** What the confirmed plan was made from. */
  readonly earlier?: Observation;
  /** Throws to end the run before these steps. */
  readonly beforeSteps?: (phase: Phase, steps: readonly Step[], observed: Observation) => Promise<void> | undefined;
}

export const stepKey = (phase: { readonly id: string }, step: { readonly id: string }): string =>
  `${phase.id} ${step.id}`;

/** Runs phases without a confirmation or a lock. Calling it again resumes an interrupted run. */
export async function applyPhases(
  ctx: Context,
  tools: Toolbox,
  observed: Observation,
  phases: readonly Phase[],
): Promise<ApplyResult> {
  const runner = new PhaseRunner(tools, observed, phases);
  await runner.converge(ctx, phases);
  return runner.result;
}

/** The phases of one run share its observations and the results of its steps. */
export class PhaseRunner {
  readonly observer: Observer;
  readonly result = {
    phases: [] as AppliedPhase[],
    results: [] as unknown[],
    ran: new Set<string>(),
    missed: new Map<string, string>(),
  } satisfies ApplyResult;
  readonly #tools: Toolbox;
  readonly #phases: readonly Phase[];
  readonly #beforeSteps: RunnerOptions['beforeSteps'];
  #guarded: Observation;

  /** `phases`: all phases that the run may apply. */
  constructor(tools: Toolbox, observed: Observation, phases: readonly Phase[], options: RunnerOptions = {}) {
    const { spec } = tools.fleet;
    const isNew = clusterView(spec, observed).life === 'new';
    this.observer = new Observer(tools.fleet, observed, options.earlier ?? observed, isNew);
    this.#tools = tools;
    this.#phases = phases.filter((phase) => isPhaseDue(phase, spec, isNew));
    this.#beforeSteps = options.beforeSteps;
    this.#guarded = observed;
  }

  /** The phases that apply to this cluster. */
  due(phases: readonly Phase[]): readonly Phase[] {
    return phases.filter((phase) => this.#phases.includes(phase));
  }

  async converge(ctx: Context, phases: readonly Phase[]): Promise<void> {
    for (const phase of this.due(phases)) await this.apply(ctx, phase);
  }

  /** Returns true if the phase had steps. */
  async apply(ctx: Context, phase: Phase): Promise<boolean> {
    const { observer, result } = this;
    throwIfAborted(ctx);
    await observer.refresh(ctx, phase.needs === undefined ? 'machines' : 'all');
    await observer.require(ctx, (seen) => whyUnplanned(phase, seen) ?? whyUnobserved(phase, observer));
    const { observed } = observer;
    this.#guard(observed);
    for (const { name, error } of Object.values(observed.machines)) if (error) result.missed.set(name, error.message);
    const steps = this.plan(phase).map((step) => withSync(step, observed));
    await phase.record?.(ctx, this.#tools.fleet);
    if (steps.length === 0) return false;
    await this.#beforeSteps?.(phase, steps, observed);
    const start = Date.now();
    result.results.push(...(await runSteps(ctx, this.#tools, phase, steps)));
    result.phases.push({ id: phase.id, title: phase.title, steps: steps.length, durationMs: Date.now() - start });
    for (const step of steps) result.ran.add(stepKey(phase, step));
    observer.changed();
    return true;
  }

  /** The steps that the phase has for the latest observation. */
  plan(phase: Phase): readonly Step[] {
    const { observed } = this.observer;
    const spec = specInCluster(this.#tools.fleet.spec, observed);
    return withObserved(phase, observed)?.plan(spec, this.result.results) ?? [];
  }

  #guard(observed: Observation): void {
    if (observed === this.#guarded) return;
    const { fleet, run } = this.#tools;
    checkGuards('beforePhase', { spec: fleet.spec, observed, phases: this.#phases, mode: run.mode });
    this.#guarded = observed;
  }
}

function withSync(step: Step, observed: Observation): Step {
  if (step.machine === undefined) return step;
  const run: Step['run'] = async (ctx, tools) => {
    const result = await step.run(ctx, tools);
    await syncMachines(ctx, tools.fleet, observed, step.machine);
    return result;
  };
  return { ...step, run };
}

/** A `best-effort` phase goes on without an API that is down, but waits for one that only failed to respond. */
function whyUnobserved({ needs }: Phase, { observed, isDown }: Observer): string | undefined {
  if (needs !== 'best-effort' || isDown) return undefined;
  return whyUnread(observed, isStarting(observed, 'etcd') ? 'cluster' : 'api');
}
