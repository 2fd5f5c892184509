// Runs phase after phase. Each is planned again from fresh observations just before it runs.

import { hasReadApi, isStarting, type Observation, whyUnread } from '../../cluster/observed.ts';
import { clusterView } from '../../cluster/view/view.ts';
import type { Context } from '../../core/context.ts';
import { errorData, failureOutcome, QuorateError } from '../../core/errors.ts';
import { throwIfAborted } from '../../core/time/wait.ts';
import { API_SERVER_MANIFEST } from '../../node/paths.ts';
import { syncMachines } from '../machine/sync-machines.ts';
import { knownState } from '../open/known-state.ts';
import { specInCluster } from '../open/upgrade-stage.ts';
import { isPhaseDue, type Phase, type Step, whyUnplanned, withObserved } from '../plan/step.ts';
import type { Toolbox } from '../plan/toolbox.ts';
import { checkQuorumGate } from './gate.ts';
import { refuseImpossibleChanges } from './guards/guard.ts';
import { Observer } from './observer.ts';
import { retryConnection } from './retry-connection.ts';

export interface ApplyResult {
  /** How many steps ran. */
  readonly steps: number;
  /** Phases that had something to do. */
  readonly phases: readonly {
    readonly id: string;
    readonly title: string;
    readonly steps: number;
    readonly durationMs: number;
  }[];
  /** What steps returned. */
  readonly results: readonly unknown[];
  /** The steps that ran, by stepKey. */
  readonly ran: ReadonlySet<string>;
  /** Machines that did not answer when a phase was planned, with the reason. */
  readonly missed: ReadonlyMap<string, string>;
  /** The cluster can be read again, and `rest` has to be planned and run once more. */
  readonly isUnfinished: boolean;
}

export interface ApplyOptions {
  /** Phases that follow, and that can run twice. Those that need the API wait until others have brought it back. */
  readonly rest?: readonly Phase[];
  /** Phases that the confirmed plan lacks, because they could not be planned. They do not run. */
  readonly unconfirmed?: readonly Phase[];
  /** What the confirmed plan was made from. */
  readonly earlier?: Observation;
  /** Throws to end the run before the first phase of `rest`. */
  readonly beforeRest?: () => Promise<void>;
  /** Throws to end the run before these steps. */
  readonly beforeSteps?: (phase: Phase, steps: readonly Step[], observed: Observation) => Promise<void> | undefined;
}

export const stepKey = (phase: { readonly id: string }, step: { readonly id: string }): string =>
  `${phase.id} ${step.id}`;

/** Throws the first failure once steps on other machines have ended. Calling it again resumes the run. */
export async function applyPhases(
  ctx: Context,
  tools: Toolbox,
  initial: Observation,
  first: readonly Phase[],
  { rest = [], unconfirmed = [], earlier = initial, beforeRest, beforeSteps }: ApplyOptions = {},
): Promise<ApplyResult> {
  const { spec } = tools.fleet;
  const isNew = clusterView(spec, initial).life === 'new';
  const phases = [...first, ...rest].filter((phase) => isPhaseDue(phase, spec, isNew));
  const observer = new Observer(tools.fleet, initial, earlier, isNew);
  const [ran, missed] = [new Set<string>(), new Map<string, string>()];
  const done: ApplyResult['phases'][number][] = [];
  const results: unknown[] = [];
  const end = (isUnfinished: boolean) => ({ steps: sum(done), phases: done, results, ran, missed, isUnfinished });
  let [hasPassedOver, hasStarted] = [false, false];
  let guarded = initial;
  const plan = (phase: Phase) =>
    withObserved(phase, observer.observed)?.plan(specInCluster(spec, observer.observed), results) ?? [];
  for (const [index, phase] of phases.entries()) {
    throwIfAborted(ctx);
    if (phase === phases.find((one) => !first.includes(one))) await beforeRest?.();
    await observer.refresh(ctx, phase.needs === undefined ? 'machines' : 'all');
    const mayRepair = () =>
      observer.isDown && !first.includes(phase) && phases.slice(index).some((one) => one.startsApi);
    const isHeld = unconfirmed.includes(phase) || whyUnplanned(phase, observer.observed) !== undefined;
    if (isHeld && mayRepair()) {
      hasPassedOver = true;
      continue;
    }
    if (phase.needs === 'best-effort' && hasStarted && isBooting(observer) && plan(phase).length > 0) {
      hasStarted = false;
      await observer.awaitStart(ctx);
    }
    if (unconfirmed.includes(phase) || (hasPassedOver && !mayRepair())) {
      await observer.require(ctx, (observed) => whyUnread(observed, 'api'));
      return end(true);
    }
    await observer.require(ctx, (observed) => whyUnplanned(phase, observed) ?? whyUnobserved(phase, observer));
    // Machines may have been off, or the API down, when the plan was made.
    if (observer.observed !== guarded && knownState(spec, observer.observed)?.kube)
      refuseImpossibleChanges(spec, observer.observed, phases);
    guarded = observer.observed;
    for (const { name, error } of Object.values(observer.observed.machines)) if (error) missed.set(name, error.message);
    const steps = plan(phase).map((step) => withSync(step, observer.observed));
    await phase.record?.(ctx, tools.fleet);
    if (steps.length === 0) continue;
    await beforeSteps?.(phase, steps, observer.observed);
    const start = Date.now();
    results.push(...(await runPhase(ctx, tools, phase, steps)));
    done.push({ id: phase.id, title: phase.title, steps: steps.length, durationMs: Date.now() - start });
    for (const step of steps) ran.add(stepKey(phase, step));
    hasStarted ||= phase.startsApi === true;
    observer.changed();
  }
  return end(false);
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

const sum = (phases: ApplyResult['phases']): number => phases.reduce((all, { steps }) => all + steps, 0);

function isBooting({ observed }: Observer): boolean {
  const hasManifest = Object.values(observed.machines).some(({ facts }) => facts?.files[API_SERVER_MANIFEST]);
  return !hasReadApi(observed) && hasManifest;
}

/** A repair goes on without what is down, but not without what only failed to answer. */
function whyUnobserved({ needs }: Phase, { observed, isDown }: Observer): string | undefined {
  if (needs !== 'best-effort' || isDown) return undefined;
  return whyUnread(observed, isStarting(observed, 'etcd') ? 'cluster' : 'api');
}

async function runPhase(ctx: Context, tools: Toolbox, phase: Phase, steps: readonly Step[]): Promise<unknown[]> {
  ctx.emit('phase.started', { phase: phase.id, title: phase.title, steps: steps.length });
  const start = Date.now();
  const finish = (outcome: 'ok' | 'failed' | 'aborted') =>
    ctx.emit('phase.finished', { phase: phase.id, outcome, durationMs: Date.now() - start });
  try {
    const results = await runLanes(ctx, tools, phase, steps);
    finish('ok');
    return results;
  } catch (error) {
    finish(failureOutcome(error));
    throw error;
  }
}

/** Lanes run in parallel, disruptive steps of all lanes one at a time. After a failure no further step starts. */
async function runLanes(ctx: Context, tools: Toolbox, phase: Phase, steps: readonly Step[]): Promise<unknown[]> {
  const failures: unknown[] = [];
  const results: unknown[] = [];
  let gate: Promise<unknown> = Promise.resolve();
  const throughGate = (step: Step): Promise<unknown> => {
    const { disruption } = step;
    if (!disruption) return withEvidence(ctx, tools, step);
    const turn = gate.then(async () => {
      if (failures.length > 0) throw new QuorateError('ABORTED', `${step.title} was not started: another step failed`);
      await checkQuorumGate(ctx, tools, step.title, disruption);
      // A step returns only when its etcd member is back, promoted or removed.
      return withEvidence(ctx, tools, step);
    });
    gate = turn.catch(() => {});
    return turn;
  };
  const machines = phase.waitsForLink ? tools.fleet.machines.map(({ name }) => tools.fleet.machine(name)) : [];
  const overLink = machines.filter(({ isDistant }) => isDistant);
  const runLane = async (lane: string) => {
    for (const step of steps.filter((candidate) => candidate.lane === lane)) {
      if (failures.length > 0) return;
      try {
        const result = await runStep(ctx, phase, step, () => retryConnection(ctx, () => throughGate(step), overLink));
        if (result !== undefined) results.push(result);
      } catch (error) {
        failures.push(error);
        tools.run.hasFailed = true;
      }
    }
  };
  await Promise.all([...new Set(steps.map(({ lane }) => lane))].map(runLane));
  if (failures.length > 0) throw failures[0];
  return results;
}

/** A machine may have become unreachable since the first change. */
async function withEvidence(ctx: Context, tools: Toolbox, step: Step): Promise<unknown> {
  if (step.irreversible) await tools.run.evidence.obtain(ctx, await step.irreversible(ctx, tools, true));
  return step.run(ctx, tools);
}

async function runStep<T>(ctx: Context, phase: Phase, step: Step, run: () => Promise<T>): Promise<T> {
  const { id, title, machine } = step;
  const about = { phase: phase.id, step: id, title, machine };
  ctx.emit('step.started', about);
  // Start timing after the event, so that consecutive steps do not overlap in the journal.
  const start = Date.now();
  try {
    const result = await run();
    ctx.emit('step.finished', { ...about, outcome: 'ok', durationMs: Date.now() - start });
    return result;
  } catch (error) {
    const outcome = failureOutcome(error);
    ctx.emit('step.finished', { ...about, outcome, durationMs: Date.now() - start, error: errorData(error) });
    throw error;
  }
}
