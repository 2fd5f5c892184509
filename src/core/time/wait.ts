import { setTimeout as delay } from 'node:timers/promises';
import type { Context } from '../context.ts';
import type { ErrorCode } from '../error-codes.ts';
import { hasCode, messageOf, QuorateError } from '../errors.ts';
import { withOwnSignal } from '../processes/own-signal.ts';
import { formatDuration } from '../terminal/format.ts';
import { firstLine } from '../text.ts';
import { limitProbe, OVERDUE, probeSignals } from './probe-limit.ts';
import { scaled, type Timeout } from './time-factor.ts';

export { formatDuration } from '../terminal/format.ts';

export function throwIfAborted(ctx: Pick<Context, 'signal'>): void {
  const aborted = [ctx.signal, ...probeSignals()].find((signal) => signal.aborted);
  if (aborted !== undefined) throw abortError(aborted);
}

/** Runs `work` with the signal of `ctx`. Inside a probe, the signal also fires when that probe is overdue. */
export function abortable<T>(ctx: Pick<Context, 'signal'>, work: (signal: AbortSignal) => Promise<T>): Promise<T> {
  return isInProbe() ? withOwnSignal([ctx.signal, ...probeSignals()], work) : work(ctx.signal);
}

/** The reason of the signal if it is a QuorateError, else ABORTED. */
export function abortError(signal: AbortSignal): QuorateError {
  if (signal.reason instanceof QuorateError) return signal.reason;
  // An AbortSignal.timeout is a timeout, not a cancellation by the user.
  const isLate = signal.reason instanceof DOMException && signal.reason.name === 'TimeoutError';
  return isLate
    ? new QuorateError('ABORTED', 'no answer in time', { cause: signal.reason })
    : new QuorateError('ABORTED', 'stopped on request');
}

/** Throws ABORTED as soon as the signal fires. */
export function sleep(ms: number, ctx: Pick<Context, 'signal'>): Promise<void> {
  return abortable(ctx, (signal) => delay(ms, undefined, { signal }).catch(() => Promise.reject(abortError(signal))));
}

/** true when the condition holds, else the reason why not. */
export type ProbeResult = true | string;

/** The start of every message about a condition that did not hold in time. */
export const UNMET_CONDITION_PREFIX = 'not met:';

interface WaitOptions {
  /** Shown to the user: `etcd members agree on the leader`. */
  readonly condition: string;
  readonly deadlineMs: Timeout;
  /** Pause between attempts, default 250. */
  readonly intervalMs?: number;
  /** Consecutive successful attempts, default 1 (as kOps' `validate --count`). */
  readonly successes?: number;
  /** Errors that are thrown at once, because waiting does not help. */
  readonly isFinal?: (error: unknown) => boolean;
  /** Counts how far the awaited work has come. The deadline starts again whenever the count grows. */
  readonly progress?: () => number;
  /** Unscaled time without a new reason after which the cluster is diagnosed, if 45 s is wrong for this wait. */
  readonly stalledMs?: number;
}

/** A probe that starts just before the deadline still gets this long, or the last reason would be lost. */
const LAST_PROBE_MS = 10_000;

/**
 * Polls a condition until it holds. A probe that throws counts as "not yet", except for final errors. A probe that
 * outlives the deadline is aborted. Throws WAIT_TIMED_OUT with the condition, the last reason and earlier ones.
 */
export async function waitFor(ctx: Context, options: WaitOptions, probe: () => Promise<ProbeResult>): Promise<void> {
  const { condition, stalledMs } = options;
  // A wait inside a probe is watched through the outer wait.
  const watch = isInProbe() ? undefined : ctx.watchWait?.({ condition, stalledMs });
  let isMet = false;
  try {
    await poll(ctx, options, probe, (reason) => watch?.onReason(reason));
    isMet = true;
  } finally {
    watch?.end(isMet);
  }
}

async function poll(
  ctx: Context,
  options: WaitOptions,
  probe: () => Promise<ProbeResult>,
  onReason: (reason: string) => void,
): Promise<void> {
  const { condition, successes = 1, isFinal = () => false } = options;
  const intervalMs = pauseOf(options);
  const start = Date.now();
  const leftMs = countdown(options);
  const log = new AttemptLog();
  let inARow = 0;
  for (;;) {
    throwIfAborted(ctx);
    const probeStart = Date.now();
    const probeLeftMs = () => Math.max(leftMs(), probeStart + scaled(LAST_PROBE_MS) - Date.now());
    const reason = await limitProbe(probeLeftMs, () => attempt(probe, isFinal));
    const elapsedMs = Date.now() - start;
    if (reason === OVERDUE) {
      throwIfAborted(ctx);
      log.addOverdue(`no response to the last probe within ${formatDuration(Date.now() - probeStart)}`);
      throw timedOut(ctx, options, log, elapsedMs);
    }
    inARow = reason === true ? inARow + 1 : 0;
    if (inARow >= successes) return ctx.emit('condition.changed', { condition, state: 'ok', elapsedMs });
    if (reason !== true && log.add(reason)) {
      ctx.emit('condition.changed', { condition, state: 'running', detail: reason, elapsedMs });
      onReason(reason);
    }
    if (leftMs() < intervalMs) throw timedOut(ctx, options, log, elapsedMs);
    await sleep(intervalMs, ctx);
  }
}

const isInProbe = (): boolean => probeSignals().length > 0;

/** Returns a function for the time until the deadline, which starts again whenever the progress grows. */
function countdown({ deadlineMs, progress = () => 0 }: WaitOptions): () => number {
  const wholeMs = scaled(deadlineMs);
  let reached = { count: progress(), atMs: Date.now() };
  return () => {
    if (progress() > reached.count) reached = { count: progress(), atMs: Date.now() };
    return reached.atMs + wholeMs - Date.now();
  };
}

function timedOut(ctx: Context, options: WaitOptions, log: AttemptLog, elapsedMs: number): QuorateError {
  const { condition, deadlineMs } = options;
  // The outer wait tries again, and may yet succeed.
  const state = isInProbe() ? 'skipped' : 'failed';
  ctx.emit('condition.changed', { condition, state, detail: log.last, elapsedMs });
  const exact = typeof deadlineMs === 'number' ? {} : { isExactTimeout: true };
  return new QuorateError('WAIT_TIMED_OUT', unmetText(condition, log, elapsedMs), {
    data: { condition, elapsedMs, lastError: log.last, ...exact },
  });
}

const LONGEST_SCALED_PAUSE_MS = 5000;

/** On a slow machine, frequent attempts take CPU time from the process being waited for. */
function pauseOf({ intervalMs = 250 }: WaitOptions): number {
  return Math.max(intervalMs, Math.min(scaled(intervalMs), LONGEST_SCALED_PAUSE_MS));
}

/** `not met: node w1 has registered: it does not answer` */
function unmetText(condition: string, log: AttemptLog, elapsedMs: number): string {
  const [reason, ...more] = log.last.split('\n');
  const earlier = log.earlier();
  return [
    `${UNMET_CONDITION_PREFIX} ${condition}: ${reason}`,
    ...more,
    `gave up after ${formatDuration(elapsedMs)}${earlier.length === 0 ? '' : '; earlier reasons, latest first:'}`,
    ...earlier,
  ].join('\n');
}

const FINAL: readonly ErrorCode[] = [
  'ABORTED',
  'SPEC_INVALID',
  'USAGE',
  'PKI_CONFLICT',
  'SSH_AUTH_FAILED',
  'SSH_HOST_KEY_CHANGED',
  'SSH_HOST_KEY_UNKNOWN',
  'SUDO_REFUSED',
];

async function attempt(probe: () => Promise<ProbeResult>, isFinal: (error: unknown) => boolean): Promise<ProbeResult> {
  try {
    return await probe();
  } catch (error) {
    if (hasCode(error, ...FINAL) || isFinal(error)) throw error;
    return messageOf(error);
  }
}

/** The last eight reasons; repeated ones are counted: `12 × connection refused`. */
class AttemptLog {
  #entries: { text: string; count: number }[] = [];

  /** True if the reason differs from the last one. */
  add(text: string): boolean {
    const last = this.#entries.at(-1);
    if (last?.text === text) {
      last.count += 1;
      return false;
    }
    this.#entries.push({ text, count: 1 });
    if (this.#entries.length > 8) this.#entries.shift();
    return true;
  }

  /** The reason before an overdue probe says more, so it stays first. */
  addOverdue(text: string): void {
    const last = this.#entries.at(-1);
    if (last === undefined) this.add(text);
    else last.text += `\n${text}`;
  }

  get last(): string {
    return this.#entries.at(-1)?.text ?? 'no attempt was made';
  }

  earlier(): readonly string[] {
    const others = this.#entries.slice(0, -1).reverse();
    return others.map(({ text, count }) => `  ${count > 1 ? `${count} × ` : ''}${firstLine(text)}`);
  }
}
