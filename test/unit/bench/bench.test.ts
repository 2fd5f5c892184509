import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { requireQuietHost } from '../../../bench/host.ts';
import { PARTS, parseOptions } from '../../../bench/options.ts';
import { PAGE, renderColumns, replaceGenerated } from '../../../bench/report.ts';
import { longestGap } from '../../../bench/statistics.ts';
import { recordingContext } from '../../helpers/context.ts';

it('a table has medians, worst rounds, and ratios of times that both tools have', () => {
  const kubeadm = [9, 6, 3].map((n) => ({ 'up, s': n, failed: n }));
  const quorate = [1, 4, 1.5].map((n) => ({ 'up, s': n, failed: 0, 'own, s': 2 }));
  expect(renderColumns({ kubeadm, quorate }).split('\n').slice(2)).toEqual([
    '| up, s | 6.0 (9.0) | 1.50 (4.0) | 4.0× |',
    '| failed | 6 (9) | 0 (0) |  |',
    '| own, s |  | 2.0 (2.0) |  |',
  ]);
});

it('an outage is the longest gap, and unknown without two acknowledgements', () => {
  expect([longestGap([0, 50, 900, 950]), longestGap([7])]).toEqual([850, Number.NaN]);
});

it.each(PARTS)('the page has a place for %s', (part) => {
  expect(replaceGenerated(readFileSync(PAGE, 'utf8'), 'FIGURES', part)).toContain(
    `${part}:begin -->\n\nFIGURES\n\n<!--`,
  );
});

it('a busy host is refused, and one that calms down is not', async () => {
  const ctx = recordingContext();
  await expect(requireQuietHost(ctx, async () => 0.6)).rejects.toThrow('0.6 cores busy');
  const samples = [2, 1, 0.1];
  await requireQuietHost(ctx, async () => samples.shift() ?? 2);
  expect(samples).toEqual([]);
});

it('only a comparison of both tools is written', () => {
  const options = [[], ['--only', 'upgrade'], ['--tool', 'quorate'], ['--no-write']];
  expect(options.map((args) => parseOptions(args).write)).toEqual([true, true, false, false]);
});

it.each(['--only=speed', '--rounds=0', '--machines=5,many', '--hosts=3', '--tool=k0s', '--fast'])(
  'refuses %s',
  (arg) => {
    expect(() => parseOptions([arg])).toThrow(expect.objectContaining({ code: 'USAGE' }));
  },
);
