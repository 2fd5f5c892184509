import { scaled } from './time-factor.ts';

/** The time limit is checked in this many parts. */
const PARTS = 20;

/**
 * A time limit for an answer from another process. On a busy host this process may run late and find the answer only
 * then. So the limit passes in parts, and arrived data is read between them. `end` cancels it.
 */
export function scaledTimeout(ms: number): { readonly signal: AbortSignal; readonly end: () => void } {
  const controller = new AbortController();
  let left = PARTS;
  let timer: NodeJS.Timeout;
  const wait = () => {
    timer = setTimeout(() => {
      left -= 1;
      if (left > 0) wait();
      else controller.abort(new DOMException('no answer in time', 'TimeoutError'));
    }, scaled(ms) / PARTS);
    timer.unref();
  };
  wait();
  return { signal: controller.signal, end: () => clearTimeout(timer) };
}
