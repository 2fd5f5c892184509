// Distinguishes timeouts from other failures.
import { hasCode, QuorateError } from './errors.ts';

/** Many errors quote their cause only as text: these are the phrases of quorate, ssh, etcdctl and Go. */
const TIMEOUT_WORDS =
  /did not finish within|gave up after|process for \d|no login within|no answer|timed out|deadline exceeded/;

/** True if the error, or one of its causes, is a timeout that the time factor scales. */
export function isTimeout(error: unknown): boolean {
  const chain = causesOf(error);
  if (chain.some((one) => one instanceof QuorateError && one.data.isExactTimeout === true)) return false;
  return chain.some(
    (one) =>
      hasCode(one, 'WAIT_TIMED_OUT', 'COMMAND_TIMED_OUT') ||
      // Timeout signals abort with TimeoutError; node:http reports that as AbortError.
      ['TimeoutError', 'AbortError'].includes(one.name) ||
      TIMEOUT_WORDS.test(one.message),
  );
}

function causesOf(error: unknown): readonly Error[] {
  return error instanceof Error ? [error, ...causesOf(error.cause)] : [];
}
