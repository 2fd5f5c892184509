// An operator whose process ends in the middle of its work, at a place that does not depend on how fast the host is.
import { createInterface } from 'node:readline';
import type { QuorateEvent } from '../../src/core/events.ts';
import { start } from './cli.ts';

/** A place in a run: a phase has begun, then so many of its steps have ended, then so many commands. */
export interface Place {
  /** Its id, as in src/phases. */
  readonly phase?: string;
  readonly steps?: number;
  readonly commands?: number;
}

export interface Interrupted {
  readonly exitCode: number | undefined;
  /** The signal that ended it; undefined when it exited by itself. */
  readonly signal: string | undefined;
  readonly output: string;
}

/** Runs `quorate ARGS` and sends the signal when it reaches the place. */
export async function interrupt(
  args: readonly string[],
  place: Place,
  signal: 'SIGKILL' | 'SIGINT' = 'SIGKILL',
  env: Readonly<Record<string, string>> = {},
): Promise<Interrupted> {
  const run = start([...args, '--debug', '-o', 'json'], env);
  const reaches = watchFor(place);
  createInterface({ input: run.stderr }).on('line', (line) => {
    if (line.startsWith('{"t"') && reaches(JSON.parse(line) as QuorateEvent)) run.kill(signal);
  });
  const { exitCode, signal: endedBy, all } = await run;
  return { exitCode, signal: endedBy, output: all };
}

/** Returns whether an event is the one that reaches the place: true once. */
function watchFor({ phase, steps = 0, commands = 0 }: Place): (event: QuorateEvent) => boolean {
  const left = [
    ...(phase === undefined ? [] : ['phase.started']),
    ...Array<string>(steps).fill('step.finished'),
    ...Array<string>(commands).fill('command.finished'),
  ];
  return ({ code, data }) => {
    if (code !== left[0] || (phase !== undefined && 'phase' in data && data.phase !== phase)) return false;
    left.shift();
    return left.length === 0;
  };
}
