// An operator whose process ends in the middle of its work, at a place that does not depend on how fast the host is.
import { createInterface } from 'node:readline';
import type { QuorateEvent } from '../../../src/core/events.ts';
import { start } from '../cli.ts';

/** A place in a run: a phase has begun, then so many of its steps have ended, then so many commands. */
export interface Place {
  /** Counts from the start of the run, for a command without phases. */
  readonly isInRun?: boolean;
  /** Its id, as in src/phases. */
  readonly phase?: string;
  readonly steps?: number;
  readonly commands?: number;
  /** After all of that, an event has this text. Plain output would not do, because it leaves out short waits. */
  readonly text?: string;
}

export interface Interrupted {
  readonly exitCode: number | undefined;
  /** The signal that ended it; undefined when it exited by itself. */
  readonly signal: string | undefined;
  readonly output: string;
}

export interface Started {
  readonly run: ReturnType<typeof start>;
  /** False if the command ended before the place. */
  readonly isAtPlace: boolean;
  /** Their IDs. The set follows the run. */
  readonly stepsInProgress: ReadonlySet<string>;
}

/** Starts `quorate ARGS`, and returns when it reaches the place. */
export function startUntil(
  args: readonly string[],
  place: Place,
  env: Readonly<Record<string, string>> = {},
): Promise<Started> {
  const run = start([...args, '--debug', '-o', 'json'], env);
  const reaches = watchFor(place);
  const stepsInProgress = new Set<string>();
  return new Promise((resolve) => {
    const lines = createInterface({ input: run.stderr });
    lines.on('close', () => resolve({ run, stepsInProgress, isAtPlace: false }));
    lines.on('line', (line) => {
      // A kill can cut the last line short.
      if (!line.startsWith('{"t"') || !line.endsWith('}}')) return;
      const event = JSON.parse(line) as QuorateEvent;
      if (event.code === 'step.started') stepsInProgress.add(event.data.step);
      if (event.code === 'step.finished') stepsInProgress.delete(event.data.step);
      if (reaches(event)) resolve({ run, stepsInProgress, isAtPlace: true });
    });
  });
}

/** Runs `quorate ARGS` and sends the signal when it reaches the place. */
export async function interrupt(
  args: readonly string[],
  place: Place,
  signal: 'SIGKILL' | 'SIGINT' = 'SIGKILL',
  env: Readonly<Record<string, string>> = {},
): Promise<Interrupted> {
  const { run, isAtPlace } = await startUntil(args, place, env);
  if (isAtPlace) run.kill(signal);
  const { exitCode, signal: endedBy, all } = await run;
  return { exitCode, signal: endedBy, output: all };
}

/** Returns whether an event reaches the place. */
function watchFor({ isInRun, phase, steps = 0, commands = 0, text }: Place): (event: QuorateEvent) => boolean {
  const left = [
    ...(isInRun ? ['run.started'] : []),
    ...(phase === undefined ? [] : ['phase.started']),
    ...Array<string>(steps).fill('step.finished'),
    ...Array<string>(commands).fill('command.finished'),
  ];
  return ({ code, data }) => {
    if (left.length === 0) return text !== undefined && JSON.stringify(data).includes(text);
    if (code !== left[0] || (phase !== undefined && 'phase' in data && data.phase !== phase)) return false;
    left.shift();
    return left.length === 0 && text === undefined;
  };
}
