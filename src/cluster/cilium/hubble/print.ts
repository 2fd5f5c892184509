// Formats flows as upstream does, by piping them to `hubble` in an agent pod.
import { PassThrough } from 'node:stream';
import type { Context } from '../../../core/context.ts';
import { hasCode, QuorateError } from '../../../core/errors.ts';
import { sleep } from '../../../core/time/wait.ts';
import type { Flow } from './flow.ts';
import type { Agent, Hubble } from './hubble.ts';

/** Consecutive attempts, each with another agent. An API server failover takes a few seconds. */
const ATTEMPTS = 8;
const PAUSE_MS = 1_000;

export interface FlowPrinter {
  print(flows: readonly Flow[]): void;
  end(): void;
  /** Settles when everything is printed, or nothing can be. Rejects with the last agent's error. */
  readonly done: Promise<void>;
}

/** `flags`: the output flags of `hubble observe`. */
export function openPrinter(
  ctx: Context,
  hubble: Hubble,
  flags: readonly string[],
  write: (chunk: Buffer) => void,
): FlowPrinter {
  const words = ['observe', '--input-file=-', ...flags];
  let input = new PassThrough();
  /** The last batch, which is sent again to the next agent after a failure. */
  let last = '';
  let isOver = false;
  let failures = 0;
  const onOutput = (chunk: Buffer) => {
    failures = 0;
    write(chunk);
  };
  const work = async (): Promise<void> => {
    for (let turn = 0; ; turn += 1) {
      try {
        return await hubble.run(ctx, pick(await hubble.agents(), turn), words, { onOutput, stdin: input });
      } catch (error) {
        failures += 1;
        if (failures === ATTEMPTS || hasCode(error, 'COMMAND_FAILED', 'ABORTED', 'HUBBLE_OFF')) throw error;
      }
      await sleep(PAUSE_MS, ctx);
      input = new PassThrough();
      input.write(last);
      if (isOver) input.end();
    }
  };
  const done = work();
  // The caller awaits it later and gets the error then.
  done.catch(() => {});
  return {
    print: (flows) => {
      last = flows.map(({ line }) => `${line}\n`).join('');
      input.write(last);
    },
    end: () => {
      isOver = true;
      input.end();
    },
    done,
  };
}

function pick(agents: readonly Agent[], turn: number): Agent {
  const able = agents.filter(({ trouble }) => trouble === undefined);
  const agent = able[turn % able.length];
  if (agent === undefined) throw new QuorateError('API_UNREACHABLE', 'no Cilium agent is ready');
  return agent;
}
