// Draws the outcome of a run.
import type { RunOutcome } from '../../change/records/run-report.ts';
import type { Theme } from '../../core/terminal/theme.ts';

export function paintOutcome(outcome: RunOutcome, text: string, { style }: Theme): string {
  if (outcome === 'ok') return style.green(text);
  return outcome === 'failed' ? style.red(text) : style.yellow(text);
}
