// The progress of a command that only reads: one condition after the other.
import type { Context } from './context.ts';
import type { ConditionState } from './events.ts';

export interface Stages {
  /** Ends the current stage, and starts the next one. */
  begin(condition: string): void;
  /** Says what the current stage waits for. */
  update(detail: string): void;
}

export async function withStages<T>({ emit }: Context, work: (stages: Stages) => Promise<T>): Promise<T> {
  let current: { readonly condition: string; readonly startMs: number } | undefined;
  const report = (state: ConditionState, detail?: string): void => {
    if (current === undefined) return;
    emit('condition.changed', { condition: current.condition, state, detail, elapsedMs: Date.now() - current.startMs });
  };
  const begin = (condition: string): void => {
    report('ok');
    current = { condition, startMs: Date.now() };
    report('running');
  };
  try {
    const result = await work({ begin, update: (detail) => report('running', detail) });
    report('ok');
    return result;
  } catch (error) {
    report('skipped');
    throw error;
  }
}
