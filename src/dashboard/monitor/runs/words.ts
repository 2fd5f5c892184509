// Turns a run's events into live activity text. Pure.
import type { QuorateEvent } from '../../../core/events.ts';
import { plainLines } from '../../../core/terminal/progress/lines.ts';
import { PLAIN_THEME } from '../../../core/terminal/theme.ts';
import { formatDuration } from '../../../core/time/wait.ts';
import type { Activity } from '../picture.ts';

/** Returns a function that turns each event of a run into text, or undefined. */
export function activityFormatter(run: string): (event: QuorateEvent) => Activity | undefined {
  const lineOf = plainLines(PLAIN_THEME, false);
  return (event) => {
    const line = lineOf(event);
    const text = bracketOf(event) ?? line?.trim();
    return text === undefined ? undefined : { t: event.t, run, text, level: levelOf(event), ...faultOf(event) };
  };
}

function faultOf(event: QuorateEvent): Pick<Activity, 'fault'> {
  const phase = event.code === 'drill.fault' ? event.data.phase : undefined;
  return phase === 'injected' || phase === 'healed' ? { fault: phase } : {};
}

/** Start and end events, which a terminal omits because it shows the command and its result. */
function bracketOf(event: QuorateEvent): string | undefined {
  switch (event.code) {
    case 'run.started':
      return `quorate ${event.data.verb} started`;
    case 'run.finished':
      return `ended: ${event.data.error?.message.split('\n', 1)[0] ?? event.data.outcome}, after ${formatDuration(event.data.durationMs)}`;
    case 'drill.run.finished':
      return `${event.data.scenario}: ${event.data.verdict}, after ${formatDuration(event.data.durationMs)}`;
    default:
      return undefined;
  }
}

function levelOf(event: QuorateEvent): Activity['level'] {
  if (event.code === 'warning' || event.code === 'wait.stalled') return 'warning';
  if (event.code === 'drill.run.finished') return event.data.verdict === 'fail' ? 'error' : 'info';
  const hasOutcome = event.code === 'run.finished' || event.code === 'step.finished' || event.code === 'phase.finished';
  return hasOutcome && event.data.outcome === 'failed' ? 'error' : 'info';
}
