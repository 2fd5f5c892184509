import { scaled, timeoutReason } from './time-factor.ts';

/** The timeout is split into this many intervals. */
const PARTS = 20;

/**
 * A timeout for a response from another process. On a busy host this process may be scheduled late, with the response
 * already waiting. So the timeout runs in intervals, and pending data is read between them. `end` cancels it.
 */
export function scaledTimeout(ms: number): { readonly signal: AbortSignal; readonly end: () => void } {
  const controller = new AbortController();
  let left = PARTS;
  let timer: NodeJS.Timeout;
  const wait = () => {
    timer = setTimeout(() => {
      left -= 1;
      if (left > 0) wait();
      else controller.abort(timeoutReason());
    }, scaled(ms) / PARTS);
    timer.unref();
  };
  wait();
  return { signal: controller.signal, end: () => clearTimeout(timer) };
}
