// Permanent lines: what a finished event leaves on the terminal.
import type { EventData, Outcome, QuorateEvent } from '../../core/events.ts';
import { count } from '../../core/terminal/format.ts';
import type { RunView } from '../../core/terminal/progress/view.ts';
import {
  describeArtifactReady,
  describeCommand,
  describeDrillStart,
  describeStall,
  describeStep,
} from '../../core/terminal/progress/words.ts';
import type { Theme } from '../../core/terminal/theme.ts';
import { formatDuration } from '../../core/time/wait.ts';

/** Artifacts that arrive faster than this (cache hits) get no line. */
const SLOW_ARTIFACT_MS = 1000;
/** Column widths that align finished phases: no title is longer, and there are fewer than 100 machines. */
const TITLE_WIDTH = 25;
const WORK_WIDTH = 11;

/**
 * The line that an event leaves behind, given the view before it; undefined for events that only change the picture.
 */
export function finishedLine(event: QuorateEvent, before: RunView, theme: Theme, debug: boolean): string | undefined {
  const { style, glyphs } = theme;
  switch (event.code) {
    case 'phase.finished':
      return phaseLine(event.data, before, theme);
    case 'step.finished':
      if (event.data.outcome !== 'failed') return undefined;
      return `  ${style.red(glyphs.failed)} ${describeStep(event.data)}${errorTail(event.data)}`;
    case 'artifact.ready':
      if (event.data.source === 'cache' || event.data.durationMs < SLOW_ARTIFACT_MS) return undefined;
      return `  ${style.dim(glyphs.bullet)} ${describeArtifactReady(event.data)}`;
    case 'drill.started':
      return `${style.dim(glyphs.bullet)} ${describeDrillStart(event.data)}`;
    case 'machine.changed':
      // A phase already shows its steps, and a drill its faults.
      if (before.phases.size > 0 || before.drill !== undefined) return undefined;
      return `${style.dim(glyphs.bullet)} ${event.data.machine} ${event.data.state}${tail(event.data.detail)}`;
    case 'wait.stalled':
      return style.yellow(`${glyphs.warning} ${describeStall(event.data)}`);
    case 'warning':
      return `${style.yellow(`${glyphs.warning} ${event.data.text}`)}`;
    case 'note':
      return `${style.dim(glyphs.bullet)} ${event.data.text}`;
    case 'command.finished':
      return debug ? style.dim(describeCommand(event.data)) : undefined;
    default:
      return undefined;
  }
}

function phaseLine(data: EventData['phase.finished'], before: RunView, theme: Theme): string | undefined {
  const phase = before.phases.get(data.phase);
  if (data.outcome === 'skipped' || phase?.totalSteps === 0) return undefined;
  const machines = phase?.machines.size ?? 0;
  const work = machines > 0 ? count(machines, 'machine') : count(phase?.totalSteps ?? 0, 'step');
  const about = theme.style.dim(`${work.padEnd(WORK_WIDTH)}  ${formatDuration(data.durationMs)}`);
  return `${outcomeSign(data.outcome, theme)} ${(phase?.title ?? data.phase).padEnd(TITLE_WIDTH)}  ${about}`;
}

function outcomeSign(outcome: Outcome, { style, glyphs }: Theme): string {
  switch (outcome) {
    case 'ok':
      return style.green(glyphs.ok);
    case 'failed':
      return style.red(glyphs.failed);
    case 'skipped':
      return style.dim(glyphs.skipped);
    case 'aborted':
      return style.yellow(glyphs.failed);
  }
}

function errorTail(data: EventData['step.finished']): string {
  return tail(data.error?.message.split('\n', 1)[0]);
}

function tail(detail: string | undefined): string {
  return detail === undefined ? '' : `: ${detail}`;
}
