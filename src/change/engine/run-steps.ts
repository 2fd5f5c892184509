// Runs the steps of one phase: lanes in parallel, and disruptive steps through the quorum gate.

import type { Context } from '../../core/context.ts';
import { errorData, failureOutcome, QuorateError } from '../../core/errors.ts';
import type { Phase, Step } from '../plan/step.ts';
import type { Toolbox } from '../plan/toolbox.ts';
import { checkQuorumGate } from './gate.ts';
import { retryConnection } from './retry-connection.ts';

/** Returns what the steps have returned. Throws the first failure once steps on other machines have ended. */
export async function runSteps(ctx: Context, tools: Toolbox, phase: Phase, steps: readonly Step[]): Promise<unknown[]> {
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

/** The evidence for an irreversible step is obtained again: its machine may have become unreachable meanwhile. */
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
