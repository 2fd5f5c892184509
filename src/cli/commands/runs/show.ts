import { Argument } from 'commander';
import type { RunOutcome, RunPhase, RunReport, RunStep } from '../../../change/records/run-report.ts';
import { showRun } from '../../../change/records/runs.ts';
import { formatElapsed } from '../../../core/terminal/format.ts';
import type { Theme } from '../../../core/terminal/theme.ts';
import { formatDuration } from '../../../core/time/wait.ts';
import type { CommandDefinition, Invocation, Result, Session } from '../../command.ts';
import { STORED_RUN_OPTIONS, selectedClusterName } from '../../options/stored-runs.ts';
import { paintOutcome } from '../../screens/run-outcome.ts';

export const command: CommandDefinition = {
  kind: 'Run',
  description:
    'Shows the phases and steps of a run with times and outcomes, and its errors. The default is the newest run.',
  examples: [
    ['quorate runs show', 'the newest run'],
    ['quorate runs show 20261120T193000', 'a name prefix is enough'],
  ],
  arguments: [new Argument('[run]', "the run's name, as shown by quorate runs list")],
  options: STORED_RUN_OPTIONS,
};

export async function run(session: Session, { args: [name] }: Invocation<object, [name?: string]>): Promise<Result> {
  const report = await showRun(name, await selectedClusterName(session));
  return { data: report, text: (theme) => renderRun(report, theme) };
}

export function renderRun(report: RunReport, theme: Theme): string {
  const { style } = theme;
  const { id, verb, cluster, startedMs, outcome, durationMs, phases, error, path, damagedLines } = report;
  const when = `${new Date(startedMs).toISOString().slice(0, 19).replace('T', ' ')} UTC`;
  const verdict = `${paintOutcome(outcome, outcome, theme)} after ${formatDuration(durationMs)}`;
  return [
    `run ${style.bold(id)}`,
    `quorate ${verb}, cluster ${cluster}, ${when}: ${verdict}`,
    ...(phases.length === 0 ? [] : ['']),
    ...phases.flatMap((phase) => phaseLines(phase, startedMs, theme)),
    ...(error === undefined
      ? []
      : ['', `${style.red('error:')} ${error.message.replaceAll('\n', '\n  ')}`, `  code: ${error.code}`]),
    '',
    style.dim(`log: ${path}${damagedLines === 0 ? '' : `, ${damagedLines} damaged`}`),
  ].join('\n');
}

function phaseLines(phase: RunPhase, startedMs: number, theme: Theme): string[] {
  const stepLines = (step: RunStep): string[] => {
    const title = step.machine === undefined ? step.title : `${step.machine}: ${step.title}`;
    const error = step.error === undefined ? [] : `${step.error.code}: ${step.error.message}`.split('\n');
    return [
      spanLine(step, `  ${title}`, startedMs, theme),
      ...error.map((line) => `           ${theme.style.red(line)}`),
    ];
  };
  return [spanLine(phase, phase.title, startedMs, theme), ...phase.steps.flatMap(stepLines)];
}

/** `✓ +1m02s   Start control planes  12.3 s`. */
function spanLine(span: RunPhase | RunStep, title: string, startedMs: number, theme: Theme): string {
  const took = span.durationMs === undefined ? span.outcome : formatDuration(span.durationMs);
  const offset = `+${formatElapsed(span.startedMs - startedMs)}`.padEnd(7);
  const sign = paintOutcome(span.outcome, signOf(span.outcome, theme), theme);
  return `${sign} ${theme.style.dim(offset)} ${title}  ${theme.style.dim(took)}`;
}

function signOf(outcome: RunOutcome, { glyphs }: Theme): string {
  if (outcome === 'ok') return glyphs.ok;
  if (outcome === 'failed') return glyphs.failed;
  return outcome === 'running' ? glyphs.bullet : glyphs.skipped;
}
