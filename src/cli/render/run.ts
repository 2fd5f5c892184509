import { describeLiveRun, type ObservedRun } from '../../cluster/view/run.ts';
import type { Theme } from '../../core/terminal/theme.ts';

/** Empty for an interrupted run, which is a finding. */
export function runLines(run: ObservedRun | undefined, { style }: Theme, indent = ''): readonly string[] {
  if (run?.state === 'unknown') return [style.yellow(`cannot tell whether a run is in progress: ${run.why}`)];
  if (run?.state !== 'running') return [];
  const [headline = '', ...details] = describeLiveRun(run);
  return [style.bold(headline), ...details.map((line) => `${indent}${line}`)];
}
