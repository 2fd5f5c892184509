import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { type Context, silentContext } from '../../../../src/core/context.ts';
import { firstResponse, prefetchIfLate } from '../../../../src/core/time/late.ts';

beforeEach(() => void vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] }));
afterEach(() => void vi.useRealTimers());

interface Request {
  readonly signal: AbortSignal;
  respond(): void;
  fail(): void;
}

function askThree(): { readonly requests: readonly Request[]; readonly result: Promise<string> } {
  const requests: Request[] = [];
  const ask = ({ signal }: Context, peer: string) =>
    new Promise<string>((resolve, reject) => {
      requests.push({ signal, respond: () => resolve(peer), fail: () => reject(peer) });
    });
  const result = firstResponse(silentContext(), ['a', 'b', 'c'], ask, (errors) => new Error(errors.join()));
  return { requests, result };
}

it('asks the next peer after a failure, and none after a response', async () => {
  const { requests, result } = askThree();
  requests[0]?.fail();
  await vi.advanceTimersByTimeAsync(0);
  requests[1]?.respond();
  expect(await result).toBe('b');
  expect(requests).toHaveLength(2);
  expect(vi.getTimerCount()).toBe(0);
});

it('asks all others beside a late peer, whose response still counts', async () => {
  const { requests, result } = askThree();
  await vi.runAllTimersAsync();
  expect(requests.filter(({ signal }) => !signal.aborted)).toHaveLength(3);
  requests[1]?.fail();
  requests[0]?.respond();
  expect(await result).toBe('a');
  expect(requests[2]?.signal.aborted).toBe(true);
});

it('lists the errors in the order of the peers', async () => {
  const { requests, result } = askThree();
  await vi.runAllTimersAsync();
  for (const request of [...requests].reverse()) request.fail();
  await expect(result).rejects.toThrow('a,b,c');
});

it('prefetches only beside a late read, which a failed prefetch does not end', async () => {
  const prefetch = vi.fn(() => Promise.reject(new Error('down')));
  await prefetchIfLate(Promise.resolve(), prefetch);
  const late = prefetchIfLate(new Promise((resolve) => setTimeout(resolve, 60_000, 'read')), prefetch);
  await vi.runAllTimersAsync();
  expect(await late).toBe('read');
  expect(prefetch).toHaveBeenCalledTimes(1);
});
