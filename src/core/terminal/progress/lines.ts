// Events as lines of plain text, for log files, pipes and the dashboard.
import type { EventData, QuorateEvent } from '../../events.ts';
import { formatDuration } from '../../time/wait.ts';
import { count } from '../format.ts';
import type { Theme } from '../theme.ts';
import { EMPTY_VIEW, type RunView, reduceView } from './view.ts';
import {
  describeArtifactProgress,
  describeArtifactReady,
  describeCommand,
  describeDrillProgress,
  describeDrillStart,
  describeStall,
  describeStep,
} from './words.ts';

/** How often a long build reports. */
const HEARTBEAT_MS = 30_000;

/** Returns a function that takes every event of a run in order, and returns its line, if any. */
export function plainLines(theme: Theme, debug: boolean): (event: QuorateEvent) => string | undefined {
  let view = EMPTY_VIEW;
  const lastSaid = new Map<string, number>();
  return (event) => {
    const line = isDue(event, view, lastSaid) ? plainLine(event, view, theme, debug) : undefined;
    view = reduceView(view, event);
    return line;
  };
}

/** Repeated progress is shown at the start, when its stage changes, and every half minute. */
function isDue(event: QuorateEvent, view: RunView, lastSaid: Map<string, number>): boolean {
  if (event.code === 'condition.changed') {
    const { state, condition } = event.data;
    // Within a phase, the step's line is enough for a condition that nobody had to wait for.
    if (state === 'ok') return view.phases.size === 0 || view.conditions.has(condition);
    return state !== 'running' || !view.conditions.has(condition);
  }
  if (event.code !== 'artifact.progress') return true;
  const key = `${event.data.artifact} ${event.data.stage}`;
  const said = lastSaid.get(key);
  if (said !== undefined && event.t - said < HEARTBEAT_MS) return false;
  lastSaid.set(key, event.t);
  return true;
}

/** Faster steps and conditions get no line. */
const SLOW_MS = 1000;

export function plainLine(event: QuorateEvent, before: RunView, theme: Theme, debug: boolean): string | undefined {
  switch (event.code) {
    case 'phase.started':
      return event.data.steps === 0 ? undefined : `${event.data.title}: ${count(event.data.steps, 'step')}`;
    case 'phase.finished':
      return phaseLine(event.data, before);
    case 'step.finished':
      return stepLine(event.data);
    case 'condition.changed':
      return conditionLine(event.data);
    case 'artifact.progress': {
      const { artifact, elapsedMs, finished, ...rest } = event.data;
      if (rest.stage === 'cache' || finished) return undefined;
      return describeArtifactProgress(artifact, { ...rest, startedMs: event.t - elapsedMs }, event.t);
    }
    case 'artifact.ready':
      return event.data.source === 'cache' ? undefined : describeArtifactReady(event.data);
    case 'drill.started':
      return describeDrillStart(event.data);
    case 'drill.run.started':
      return `${describeDrillProgress(event.data)}: ${event.data.title}`;
    case 'drill.fault':
      return `  ${event.data.phase}: ${event.data.title}`;
    case 'machine.changed':
      if (before.phases.size > 0 || before.drill !== undefined) return undefined;
      return `${event.data.machine}: ${event.data.state}${tail(event.data.detail)}`;
    case 'wait.stalled':
      return theme.style.yellow(describeStall(event.data));
    case 'warning':
      return theme.style.yellow(`warning: ${event.data.text}`);
    case 'note':
      return event.data.text;
    case 'command.finished':
      return debug ? theme.style.dim(describeCommand(event.data)) : undefined;
    default:
      return undefined;
  }
}

function phaseLine(data: EventData['phase.finished'], before: RunView): string | undefined {
  const phase = before.phases.get(data.phase);
  if (data.outcome === 'skipped' || phase?.totalSteps === 0) return undefined;
  const machines = phase && phase.machines.size > 0 ? `, ${count(phase.machines.size, 'machine')}` : '';
  return `${phase?.title ?? data.phase}: ${data.outcome}${machines}, ${formatDuration(data.durationMs)}`;
}

function stepLine(data: EventData['step.finished']): string | undefined {
  if (data.outcome === 'failed') return `  ${describeStep(data)}: failed${tail(data.error?.message.split('\n', 1)[0])}`;
  return data.durationMs < SLOW_MS
    ? undefined
    : `  ${describeStep(data)}: ${data.outcome}, ${formatDuration(data.durationMs)}`;
}

function conditionLine({ condition, state, detail, elapsedMs }: EventData['condition.changed']): string | undefined {
  // Without a reason it has just started, and usually succeeds at once.
  if (state === 'running')
    return detail === undefined ? undefined : `  waiting for: ${condition}${tail(detail?.split('\n', 1)[0])}`;
  if (state === 'failed') return `  gave up waiting for: ${condition}${tail(detail?.split('\n', 1)[0])}`;
  return elapsedMs < SLOW_MS || state === 'skipped'
    ? undefined
    : `  ${state}: ${condition}, ${formatDuration(elapsedMs)}`;
}

function tail(detail: string | undefined): string {
  return detail === undefined || detail === '' ? '' : `: ${detail}`;
}
