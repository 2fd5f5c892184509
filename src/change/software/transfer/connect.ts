// One connection between two machines, with socat at both ends.
import type { Context } from '../../../core/context.ts';
import { scaled } from '../../../core/time/time-factor.ts';
import type { Machine } from '../../../machines/machine.ts';
import { UPLOAD_DEADLINE_MS } from '../../../machines/remote-files.ts';
import type { ScriptConstants } from '../../../node/scripts/script.ts';
import { TRANSFER_PORT } from '../../../spec/network/ports.ts';

/** After this long without a connection or data, the port closes by itself. */
const IDLE_TIMEOUT_MS = 30_000;
const CONNECT_MS = 3_000;
/** Transfers share the link. */
export const LONG = { timeoutMs: 3 * UPLOAD_DEADLINE_MS };

export function socatConstants(): ScriptConstants {
  const seconds = (ms: number): number => Math.ceil(scaled(ms) / 1000);
  return { TRANSFER_PORT, IDLE_TIMEOUT_SECONDS: seconds(IDLE_TIMEOUT_MS), CONNECT_SECONDS: seconds(CONNECT_MS) };
}

interface End {
  readonly machine: Machine;
  readonly argv: readonly string[];
  readonly stdin?: string;
}

/** Runs `caller` once the port of `listener` is open. The first failure ends the other command, and is thrown. */
export async function connect(ctx: Context, listener: End, caller: End): Promise<void> {
  const stop = new AbortController();
  const own = { ...ctx, signal: AbortSignal.any([ctx.signal, stop.signal]) };
  const failures: unknown[] = [];
  const run = ({ machine, argv, stdin }: End, onOutput?: (text: string) => void): Promise<unknown> =>
    machine.exec(own, argv, { ...LONG, stdin, onOutput }).catch((error: unknown) => {
      failures.push(error);
      stop.abort();
    });
  let log = '';
  let calling: Promise<unknown> | undefined;
  await run(listener, (text) => {
    log += text;
    if (log.includes('listening on')) calling ??= run(caller);
  });
  await calling;
  if (failures.length > 0) throw failures[0];
}
