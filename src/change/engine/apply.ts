// Runs phase after phase. Each is planned again from fresh observations just before it runs.
import { refuseSplit } from '../../cluster/etcd/split.ts';
import { withPreviousNetwork } from '../../cluster/observe/former-network.ts';
import { type ObservedPart, observe } from '../../cluster/observe/observe.ts';
import type { Observed } from '../../cluster/observe/observed.ts';
import { clusterView } from '../../cluster/view.ts';
import type { Context } from '../../core/context.ts';
import { errorData, failureOutcome, messageOf, QuorateError, toQuorateError } from '../../core/errors.ts';
import { sleep, throwIfAborted } from '../../core/wait.ts';
import { isPhaseDue, type Phase, type Step } from '../step.ts';
import type { Toolbox } from '../toolbox.ts';
import { checkQuorumGate } from './gate.ts';
import { refuseImpossibleChanges } from './guard.ts';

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
}

/** Connections break while a machine boots or an API server restarts. */
const CONNECT_RETRIES = 2;
/** Load balancers repeatedly drop connections to API servers that are slow after starting. */
const API_RETRIES = 12;
const RETRY_PAUSE_MS = 1_000;

/** Throws the first failure once steps on other machines have ended. Calling it again resumes the run. */
export async function applyPhases(
  ctx: Context,
  tools: Toolbox,
  initial: Observed,
  phases: readonly Phase[],
): Promise<ApplyResult> {
  const { fleet } = tools;
  const done: ApplyResult['phases'][number][] = [];
  const results: unknown[] = [];
  let observed = initial;
  /** The parts that `observed` contains; undefined once a phase has changed something. */
  let parts: readonly ObservedPart[] | undefined = ['etcd', 'kube'];
  const isNew = clusterView(fleet.spec, initial).life === 'new';
  for (const phase of phases) {
    if (!isPhaseDue(phase, fleet.spec, isNew)) continue;
    throwIfAborted(ctx);
    const needed = phase.needs ?? [];
    // Observe missing parts first: an unobserved part would look as if it were down.
    if (!needed.every((part) => parts?.includes(part)) || parts === undefined) {
      observed = await observe(ctx, fleet, { parts: needed, machines: parts && observed.machines });
      parts = needed;
      refuseSplit(observed);
      // The API may have been down when the plan was made.
      if (observed.kube !== undefined) refuseImpossibleChanges(fleet.spec, observed, phases);
    }
    const steps = phase.plan(withPreviousNetwork(fleet.spec, observed), observed, results);
    if (steps.length === 0) continue;
    const start = Date.now();
    results.push(...(await runPhase(ctx, tools, phase, steps)));
    done.push({ id: phase.id, title: phase.title, steps: steps.length, durationMs: Date.now() - start });
    parts = undefined;
  }
  return { steps: done.reduce((sum, { steps }) => sum + steps, 0), phases: done, results };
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
    if (!disruption) return step.run(ctx, tools);
    const turn = gate.then(async () => {
      if (failures.length > 0) throw new QuorateError('ABORTED', `${step.title} was not started: another step failed`);
      await checkQuorumGate(ctx, tools, step.title, disruption);
      // A step returns only when its etcd member is back, promoted or removed.
      return step.run(ctx, tools);
    });
    gate = turn.catch(() => {});
    return turn;
  };
  const runLane = async (lane: string) => {
    for (const step of steps.filter((candidate) => candidate.lane === lane)) {
      if (failures.length > 0) return;
      try {
        const result = await runStep(ctx, phase, step, () => throughGate(step));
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

async function runStep<T>(ctx: Context, phase: Phase, step: Step, run: () => Promise<T>): Promise<T> {
  const { id, title, machine } = step;
  const about = { phase: phase.id, step: id, title, machine };
  ctx.emit('step.started', about);
  // Start timing after the event, so that consecutive steps do not overlap in the journal.
  const start = Date.now();
  try {
    const result = await retryConnection(ctx, run);
    ctx.emit('step.finished', { ...about, outcome: 'ok', durationMs: Date.now() - start });
    return result;
  } catch (error) {
    const outcome = failureOutcome(error);
    ctx.emit('step.finished', { ...about, outcome, durationMs: Date.now() - start, error: errorData(error) });
    throw error;
  }
}

async function retryConnection<T>(ctx: Context, run: () => Promise<T>): Promise<T> {
  for (let attempt = 0; ; attempt++) {
    try {
      return await run();
    } catch (error) {
      const { code, family } = toQuorateError(error);
      const retries = code === 'API_UNREACHABLE' ? API_RETRIES : CONNECT_RETRIES;
      if (family !== 'connect' || attempt >= retries) throw error;
      ctx.emit('note', { text: `retrying: ${messageOf(error)}` });
      await sleep(RETRY_PAUSE_MS, ctx);
    }
  }
}
