// Waiting: what counts as not yet, what ends it, and what is said meanwhile.
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { DeadlineError, failureOutcome, hasCode, QuorateError } from '../../../../src/core/errors.ts';
import { runCommand } from '../../../../src/core/processes/command.ts';
import { abortError, sleep, waitFor } from '../../../../src/core/time/wait.ts';
import { startApi } from '../../../helpers/api/kube-server.ts';
import { recordingContext } from '../../../helpers/context.ts';

const OPTIONS = { condition: 'it works', deadlineMs: 60_000, intervalMs: 1 };
/** Gives these answers in turn; an Error is thrown. */
function probe(...answers: readonly (true | string | Error)[]) {
  const left = [...answers];
  return async () => {
    const answer = left.shift() ?? true;
    if (answer instanceof Error) throw answer;
    return answer;
  };
}
const said = (ctx: ReturnType<typeof recordingContext>) =>
  ctx.events.flatMap((event) =>
    event.code === 'condition.changed' ? [`${event.data.state}: ${event.data.detail ?? ''}`] : [],
  );

describe('waiting for a condition', () => {
  it('retries when the probe throws, and reports each new reason once', async () => {
    const ctx = recordingContext();
    await waitFor(ctx, OPTIONS, probe('starting', 'starting', new Error('refused'), true));
    expect(said(ctx)).toEqual(['running: starting', 'running: refused', 'ok: ']);
  });

  it('wants several successes in a row where that was asked for', async () => {
    const ctx = recordingContext();
    let asked = 0;
    const flapping = probe(true, 'down again', true, true);
    await waitFor(ctx, { ...OPTIONS, successes: 2 }, async () => {
      asked += 1;
      return flapping();
    });
    expect(asked).toBe(4);
  });

  it.each([
    ['outlasts its deadline while the work advances', 6, 'ok: ', 6],
    ['fails one deadline after the last progress', 2, 'failed: rolling out', 4],
  ])('%s', async (_, lastAdvance, end, expectedAttempts) => {
    vi.useFakeTimers({ toFake: ['Date'] });
    const ctx = recordingContext();
    let attempts = 0;
    const progress = () => Math.min(attempts, lastAdvance);
    const run = waitFor(ctx, { ...OPTIONS, deadlineMs: 2_000, progress }, async () => {
      vi.advanceTimersByTime(1_000);
      attempts += 1;
      return attempts === 6 || 'rolling out';
    });
    await Promise.allSettled([run]);
    vi.useRealTimers();
    expect(said(ctx)).toEqual(['running: rolling out', end]);
    expect(attempts).toBe(expectedAttempts);
  });

  it('says first what was missing and why, then what came before, repeated reasons folded', async () => {
    vi.useFakeTimers({ toFake: ['Date'] });
    const ctx = recordingContext();
    const answers = ['refused', 'refused', 'starting', 'no route\nto the host'];
    const run = waitFor(ctx, { ...OPTIONS, deadlineMs: 4_000 }, async () => {
      vi.advanceTimersByTime(1_000);
      return answers.shift() ?? true;
    }).finally(() => vi.useRealTimers());
    await expect(run).rejects.toMatchObject({
      code: 'WAIT_TIMED_OUT',
      message: [
        'not met: it works: no route',
        'to the host',
        'gave up after 4.0 s; earlier reasons, latest first:',
        '  starting',
        '  2 × refused',
      ].join('\n'),
      data: { condition: 'it works', lastError: 'no route\nto the host' },
    });
    expect(said(ctx).at(-1)).toBe('failed: no route\nto the host');
  });

  it('throws immediately for invalid requests and for errors that the caller marks as final', async () => {
    const usage = new QuorateError('USAGE', 'wrong');
    const refused = new QuorateError('KUBE_FAILED', 'forbidden');
    const isFinal = (error: unknown) => hasCode(error, 'KUBE_FAILED');
    await expect(waitFor(recordingContext(), OPTIONS, probe(usage))).rejects.toBe(usage);
    await expect(waitFor(recordingContext(), { ...OPTIONS, isFinal }, probe(refused))).rejects.toBe(refused);
    await expect(waitFor(recordingContext(), OPTIONS, probe(refused))).resolves.toBeUndefined();
  });

  it('ends when the run is stopped', async () => {
    const ctx = recordingContext();
    const run = waitFor(ctx, { ...OPTIONS, deadlineMs: 120_000, intervalMs: 60_000 }, probe('not yet'));
    setTimeout(() => ctx.abort.abort(), 10);
    await expect(run).rejects.toMatchObject({ code: 'ABORTED' });
  });
});

describe('a probe that does not return', () => {
  const never = () => new Promise<never>(() => {});
  beforeEach(() => void vi.useFakeTimers({ toFake: ['Date', 'setTimeout', 'clearTimeout'] }));
  afterEach(() => void vi.useRealTimers());

  /** The error of the wait. */
  async function failureAfter(ms: number, run: Promise<void>): Promise<unknown> {
    const failure = run.catch((error: unknown) => error);
    await vi.advanceTimersByTimeAsync(ms);
    return failure;
  }

  it('does not keep the wait beyond its deadline, even if it ignores the abort', async () => {
    expect(await failureAfter(61_000, waitFor(recordingContext(), OPTIONS, never))).toMatchObject({
      code: 'WAIT_TIMED_OUT',
      message: expect.stringMatching(/^not met: it works: no response to the last probe within 1/),
    });
  });

  it('leaves the reason before it in first place', async () => {
    let attempts = 0;
    const run = waitFor(recordingContext(), OPTIONS, async () => (++attempts === 1 ? 'starting' : never()));
    await vi.waitFor(() => expect(attempts).toBe(2));
    expect(await failureAfter(61_000, run)).toMatchObject({
      message: expect.stringMatching(/^not met: it works: starting\nno response to the last probe/),
    });
  });

  it('goes on while the progress moves the deadline', async () => {
    const start = Date.now();
    const progress = () => Number(Date.now() > start);
    const slow = () => new Promise<true>((resolve) => setTimeout(resolve, 100_000, true));
    expect(await failureAfter(100_000, waitFor(recordingContext(), { ...OPTIONS, progress }, slow))).toBeUndefined();
  });

  it('has its command and its pause aborted, and sends no further request', async () => {
    const ctx = recordingContext();
    let requests = 0;
    const api = await startApi(ctx, () => ({ body: { request: ++requests } }));
    let work: Promise<readonly PromiseSettledResult<unknown>[]> | undefined;
    const run = waitFor(ctx, OPTIONS, () => {
      const command = runCommand(ctx, ['sleep', '3600'], { timeoutMs: 0 });
      const request = command.catch(() => api.kube.use('read', (transport) => transport.send('/version')));
      work = Promise.allSettled([command, sleep(3_600_000, ctx), request]);
      return never();
    });
    expect(await failureAfter(61_000, run)).toMatchObject({ code: 'WAIT_TIMED_OUT' });
    expect((await work)?.map(({ status }) => status)).toEqual(['rejected', 'rejected', 'rejected']);
    expect([requests, ctx.signal.aborted]).toEqual([0, false]);
    await api.close();
  });
});

describe('abortError', () => {
  it('distinguishes a timeout from a stop by the user', async () => {
    const late = AbortSignal.timeout(0);
    await new Promise((resolve) => late.addEventListener('abort', resolve, { once: true }));
    expect(abortError(late).message).toBe('no answer in time');
    expect(abortError(AbortSignal.abort()).message).toBe('stopped on request');
  });
});

describe('an expired --timeout', () => {
  const expired = new DeadlineError('--timeout 1s has expired');

  it('ends a wait at once, and is not taken for a reason to try again', async () => {
    await expect(waitFor(recordingContext(), OPTIONS, probe(expired))).rejects.toBe(expired);
  });

  it('keeps the code and the outcome of a timeout', () => {
    expect([expired.code, failureOutcome(expired)]).toEqual(['WAIT_TIMED_OUT', 'failed']);
  });
});
