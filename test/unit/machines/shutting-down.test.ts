// A machine that was told to go down, and answers for as long as its pods take to end.
import { execFileSync } from 'node:child_process';
import { expect, it } from 'vitest';
import { SHUTDOWN_CHECK_SCRIPT } from '../../../src/machines/systemd.ts';

/** What the shell says where logind and init answer this; an empty answer of logind: it has ended. */
function say(logind: string, init: string): string {
  const stubs = `timeout() { echo '${logind}'; }\nsystemctl() { echo ${init}; }\n`;
  return execFileSync('sh', ['-euc', `${stubs}${SHUTDOWN_CHECK_SCRIPT}`], { encoding: 'utf8' });
}

it('a machine that is shutting down is detected, even while its init reports running', () => {
  expect([say('b false', 'running'), say('b false', 'degraded'), say('', 'starting')]).toEqual(['', '', '']);
  const words = 'it is shutting down\n';
  expect([say('b true', 'running'), say('b true', 'stopping'), say('', 'stopping')]).toEqual([words, words, words]);
});
