// Distinguishes timeouts from other failures.
import { hasCode, QuorateError } from '../errors.ts';

/** ssh, etcdctl and Go report a timeout only as text. */
const TIMEOUT_WORDS = /timed out|deadline exceeded/;
const GATEWAY_TIMEOUT = 504;

/** True if the error, or one of its causes, is a timeout that the time factor scales. */
export function isTimeout(error: unknown): boolean {
  const chain = causesOf(error);
  if (chain.some((one) => one instanceof QuorateError && one.data.isExactTimeout === true)) return false;
  return chain.some(
    (one) =>
      hasCode(one, 'WAIT_TIMED_OUT', 'COMMAND_TIMED_OUT') ||
      (one instanceof QuorateError && (one.data.timedOut === true || one.data.status === GATEWAY_TIMEOUT)) ||
      // Timeout signals abort with TimeoutError; node:http reports that as AbortError.
      ['TimeoutError', 'AbortError'].includes(one.name) ||
      TIMEOUT_WORDS.test(one.message),
  );
}

function causesOf(error: unknown): readonly Error[] {
  return error instanceof Error ? [error, ...causesOf(error.cause)] : [];
}
