// Renders one frame of progress as lines. Pure: view + time + theme in, text out.

import { count, formatElapsed } from '../../core/terminal/format.ts';
import type { RunningDrill, RunningPhase, RunView } from '../../core/terminal/progress/view.ts';
import {
  describeArtifactProgress,
  describeDrillProgress,
  describeProbes,
  describeStep,
} from '../../core/terminal/progress/words.ts';
import { textWidth, truncate } from '../../core/terminal/style.ts';
import type { Theme } from '../../core/terminal/theme.ts';

/** Steps that finish faster than this get no line: it would only flicker. */
const SHOW_STEP_AFTER_MS = 800;
/** A frame that is taller than the terminal cannot be redrawn. */
const MAX_LINES = 12;

/** The lines of the live region, each one shorter than the terminal is wide. Empty when nothing is going on. */
export function renderFrame(view: RunView, nowMs: number, theme: Theme, rows = 24): readonly string[] {
  const spinner = theme.glyphs.spinner[Math.floor(nowMs / 100) % theme.glyphs.spinner.length] ?? '';
  const isNested = view.phases.size > 0 || view.drill !== undefined;
  const lead = isNested ? '    ' : `${theme.style.cyan(spinner)} `;
  const lines = [
    ...[...view.phases.values()].flatMap((phase) => phaseLines(phase, nowMs, theme, spinner)),
    ...(view.drill === undefined ? [] : drillLines(view.drill, nowMs, theme, spinner)),
    ...[...view.artifacts].map(([name, artifact]) => `${lead}${describeArtifactProgress(name, artifact, nowMs)}`),
    ...[...view.conditions].flatMap(([name, { detail, startedMs }]) => {
      const head = `${lead}waiting for: ${name}  ${formatElapsed(nowMs - startedMs)}`;
      if (detail === undefined) return head;
      const whole = `${head}${theme.style.dim(` (${firstLine(detail)})`)}`;
      if (textWidth(whole) < theme.width) return whole;
      const indent = isNested ? '      ' : '    ';
      return [
        head,
        ...twoLines(firstLine(detail), theme.width - 1 - indent.length).map((line) => indent + theme.style.dim(line)),
      ];
    }),
  ];
  const room = Math.max(1, Math.min(MAX_LINES, rows - 1));
  const shown = lines.length > room ? [...lines.slice(0, room - 1), `    and ${lines.length - room + 1} more`] : lines;
  // One column is left free: a character in the last one makes some terminals wrap.
  return shown.map((line) => truncate(line, theme.width - 1, theme.glyphs.ellipsis));
}

function phaseLines(phase: RunningPhase, nowMs: number, { style, glyphs }: Theme, spinner: string): string[] {
  const progress = phase.totalSteps > 0 ? `${phase.doneSteps} of ${count(phase.totalSteps, 'step')}` : '';
  const about = [progress, formatElapsed(nowMs - phase.startedMs)]
    .filter((text) => text !== '')
    .join(` ${glyphs.bullet} `);
  const head = `${style.cyan(spinner)} ${style.bold(phase.title)}  ${style.dim(about)}`;
  const slow = [...phase.steps.values()].filter((step) => nowMs - step.startedMs >= SHOW_STEP_AFTER_MS);
  return [
    head,
    ...slow.map((step) => `    ${describeStep(step)}  ${style.dim(formatElapsed(nowMs - step.startedMs))}`),
  ];
}

function drillLines(drill: RunningDrill, nowMs: number, { style, glyphs }: Theme, spinner: string): string[] {
  const about = [drill.phase, formatElapsed(nowMs - drill.startedMs)].join(` ${glyphs.bullet} `);
  const head = `${style.cyan(spinner)} ${style.bold(describeDrillProgress(drill))}  ${style.dim(about)}`;
  if (drill.probes === undefined) return [head];
  const words = describeProbes(drill.probes);
  return [head, `    ${drill.probes.silent.length === 0 ? style.dim(words) : style.red(words)}`];
}

/** Breaks at the last space that fits. */
function twoLines(text: string, width: number): readonly string[] {
  const at = text.length > width ? text.lastIndexOf(' ', width) : -1;
  return at > 0 ? [text.slice(0, at), text.slice(at + 1)] : [text];
}

function firstLine(text: string): string {
  return text.split('\n', 1)[0] ?? '';
}
