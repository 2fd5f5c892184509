// A client that calls a Service 20 times a second through the NodePorts of machines, each in turn, and never retries.
import { setTimeout as pause } from 'node:timers/promises';

const INTERVAL_MS = 50;
/** A call that takes longer has failed. */
const RESPONSE_TIMEOUT_MS = 2_000;

export interface Calls {
  readonly made: number;
  readonly failed: number;
  /** The longest time without an answer at one machine. */
  readonly longestGapMs: number;
  /** The longest time in which a busy host let the client itself make no call. */
  readonly longestPauseMs: number;
  /** Failures by machine and reason. */
  readonly reasons: Readonly<Record<string, number>>;
}

export interface Caller {
  /** Ends it. Safe to call again. */
  stop(): Promise<Calls>;
}

/** `urls`: of the Service, by machine. */
export function startCalling(urls: Readonly<Record<string, string>>): Caller {
  const answeredMs = new Map(Object.keys(urls).map((machine) => [machine, Date.now()]));
  const reasons: Record<string, number> = {};
  const open = new Set<Promise<void>>();
  let made = 0;
  let failed = 0;
  let longestGapMs = 0;
  let longestPauseMs = 0;
  let calledMs = Date.now();
  let hasEnded = false;
  const call = async (machine: string, url: string): Promise<void> => {
    made += 1;
    longestPauseMs = Math.max(longestPauseMs, Date.now() - calledMs);
    calledMs = Date.now();
    try {
      const response = await fetch(url, { signal: AbortSignal.timeout(RESPONSE_TIMEOUT_MS) });
      await response.text();
      const now = Date.now();
      longestGapMs = Math.max(longestGapMs, now - (answeredMs.get(machine) ?? now));
      answeredMs.set(machine, now);
    } catch (error) {
      failed += 1;
      const { name, cause } = error as Error & { cause?: { code?: string } };
      const reason = `${machine}: ${cause?.code ?? name}`;
      reasons[reason] = (reasons[reason] ?? 0) + 1;
    }
  };
  const run = async () => {
    while (!hasEnded) {
      for (const [machine, url] of Object.entries(urls)) {
        const one = call(machine, url).finally(() => open.delete(one));
        open.add(one);
        await pause(INTERVAL_MS);
      }
    }
    await Promise.all(open);
  };
  const whole = run();
  return {
    stop: async () => {
      hasEnded = true;
      await whole;
      return { made, failed, longestGapMs, longestPauseMs, reasons };
    },
  };
}
