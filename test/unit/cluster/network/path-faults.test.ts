import { execFileSync } from 'node:child_process';
import { expect, it } from 'vitest';
import { SIZES_SCRIPT, sizeFault } from '../../../../src/cluster/network/path-faults.ts';
import { makeMachine } from '../../../helpers/spec/spec.ts';

it.each([
  ['a sound path', [16, 500, 1200, 1440, 16_000], undefined],
  ['a server that is down', [], undefined],
  ['a firewall that drops packets over 1000 bytes', [16, 500], 1200],
  ['a bridge port with MTU 1300, which passes unsegmented packets', [16, 500, 1200, 16_000], 1440],
])('the first size that is lost on %s', (_what, arrived: readonly number[], lost) => {
  const [from, to] = [makeMachine({ name: 'cp1' }), makeMachine({ name: 'cp2' })];
  const output = [16, 500, 1200, 1440, 16_000]
    .map((size) => `${to.address} 2380 ${size}${arrived.includes(size) ? '' : ' lost'}\n`)
    .join('');
  expect(sizeFault(from, to, 2380, output)?.sizes?.isLost).toBe(lost);
});

// The exit codes of the requests of one probe, in turn: 0 arrives, 1 is refused, 124 times out.
it.each([
  ['large packets are dropped', '124 124 0 124', 1200],
  ['the server has crashed', '1 1 1 1', undefined],
  ['the server hangs, and crashes', '124 1 0 124', undefined],
  ['the server hangs for good', '124 124 124 124', undefined],
  ['the server hangs, and is back', '124 124 0 0', undefined],
])('after the small requests have arrived, %s', (_what, codes, lost) => {
  const [from, to] = [makeMachine({ name: 'cp1' }), makeMachine({ name: 'cp2', address: '127.0.0.1' })];
  // This function replaces the command that would connect.
  const timeout = `size=0 turn=0 codes=(${codes}); timeout() { ((size <= 500)) || return "\${codes[turn++]}"; }`;
  const argv = ['-c', `${timeout}\n${SIZES_SCRIPT}`, 'probe-sizes', `${to.address} 2380`];
  const output = execFileSync('bash', argv, { encoding: 'utf8' });
  expect(output).toContain(' 500\n');
  expect(sizeFault(from, to, 2380, output)?.sizes?.isLost).toBe(lost);
});
