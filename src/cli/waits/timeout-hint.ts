// Extends a failure's hint if a larger time factor may prevent the failure.
import { QuorateError } from '../../core/errors.ts';
import type { QuorateEvent } from '../../core/events.ts';
import { MAX_TIME_FACTOR, TIME_FACTOR_VARIABLE, timeFactor } from '../../core/time/time-factor.ts';
import { isTimeout } from '../../core/time/timeout-error.ts';
import { commandLine } from '../options/command-line.ts';

const FLAG = '--time-factor';
const STEP = 3;

/** The error, with one more line in its hint if it is a timeout. `argv` is the command line without the program. */
export function withTimeoutHint(error: QuorateError, argv: readonly string[], env: NodeJS.ProcessEnv): QuorateError {
  const advice = isTimeout(error) ? timeoutAdvice(argv, env) : undefined;
  if (advice === undefined) return error;
  const { code, message, data, cause, stack } = error;
  const hint = [error.hint, advice].filter((line) => line !== '').join('\n');
  return Object.assign(new QuorateError(code, message, { hint, data, cause }), { stack });
}

export interface TimeoutWatch {
  onEvent(event: QuorateEvent): void;
  /** undefined unless a command on a machine timed out, and did not finish when it ran again. */
  warning(argv: readonly string[], env: NodeJS.ProcessEnv): string | undefined;
}

/** For commands such as status and up that skip a machine: they return a result, so no error carries the hint. */
export function watchTimeouts(stopped: AbortSignal): TimeoutWatch {
  const machines = new Map<string, string>();
  return {
    onEvent: (event) => {
      if (event.code !== 'command.finished' || event.data.machine === undefined) return;
      const key = JSON.stringify([event.data.machine, event.data.argv]);
      if (event.data.timedOut) machines.set(key, event.data.machine);
      else machines.delete(key);
    },
    warning: (argv, env) => {
      // Machines that were cut off look slow, and so do the dead ones that a watcher has seen.
      if (stopped.aborted) return undefined;
      const names = [...new Set(machines.values())].sort();
      const advice = names.length === 0 ? undefined : timeoutAdvice(argv, env);
      return advice && `a command timed out on ${names.join(', ')}; ${advice}`;
    },
  };
}

/** Suggests the flag rather than the environment variable, which sudo drops. Undefined at the largest time factor. */
function timeoutAdvice(argv: readonly string[], env: NodeJS.ProcessEnv): string | undefined {
  if (timeFactor() === MAX_TIME_FACTOR) return undefined;
  const larger = Math.min(Math.ceil(timeFactor() * STEP), MAX_TIME_FACTOR);
  const start = 'on slow machines, raise the timeouts';
  if (env.MAKELEVEL !== undefined) return `${start}: add ${TIME_FACTOR_VARIABLE}=${larger} to the arguments of make`;
  const rest = argv.filter((word, at) => word !== FLAG && argv[at - 1] !== FLAG && !word.startsWith(`${FLAG}=`));
  return `${start}: ${commandLine([FLAG, String(larger), ...rest], env)}`;
}
