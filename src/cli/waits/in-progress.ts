// Tracks a run's pending conditions and steps, for the error when --timeout expires.
import type { QuorateEvent } from '../../core/events.ts';
import { formatDuration, UNMET_CONDITION_PREFIX } from '../../core/time/wait.ts';

export interface InProgress {
  readonly onEvent: (event: QuorateEvent) => void;
  /** Conditions that were not met and steps that have not finished, oldest first. */
  describe(timeoutMs: number): string;
  /** The machines of those steps. */
  readonly machines: () => readonly string[];
  /** Whether this command has begun to change the cluster. */
  readonly isRun: () => boolean;
}

export function watchInProgress(): InProgress {
  const conditions = new Map<string, string>();
  const steps = new Map<string, { readonly machine?: string; readonly title: string }>();
  let isRun = false;
  return {
    onEvent: ({ code, data }) => {
      isRun ||= code === 'run.started';
      if (code === 'condition.changed') {
        if (data.state === 'running') conditions.set(data.condition, data.detail ?? 'no response yet');
        else conditions.delete(data.condition);
      }
      const key = code === 'step.started' || code === 'step.finished' ? `${data.phase} ${data.step}` : '';
      if (code === 'step.started') steps.set(key, data);
      if (code === 'step.finished') steps.delete(key);
    },
    machines: () => [...steps.values()].flatMap(({ machine }) => machine ?? []),
    isRun: () => isRun,
    describe: (timeoutMs) =>
      [
        ...[...conditions].map(([condition, detail]) => `${UNMET_CONDITION_PREFIX} ${condition}: ${detail}`),
        ...[...steps.values()].map(({ machine, title }) => `not finished: ${machine ? `${machine}: ` : ''}${title}`),
        `the command exceeded its --timeout of ${formatDuration(timeoutMs)}`,
      ].join('\n'),
  };
}
