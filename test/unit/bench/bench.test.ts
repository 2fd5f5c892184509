import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { requireQuietHost } from '../../../bench/host.ts';
import { PARTS_WITH_TABLE, parseOptions } from '../../../bench/options.ts';
import { parseTable, renderTable } from '../../../bench/page.ts';
import { aroundGenerated, PAGE, RIVAL, renderColumns, replaceGenerated } from '../../../bench/report.ts';
import { allSeries } from '../../../bench/series.ts';
import { longestGap } from '../../../bench/statistics.ts';
import { recordingContext } from '../../helpers/context.ts';
import { PREVIOUS_PATCH } from '../../support/versions.ts';

it('a table has medians, worst rounds, and ratios of times that both tools have', () => {
  const kubeadm = [9, 6, 3].map((n) => ({ 'up, s': n, failed: n }));
  const quorate = [1, 4, 1.5].map((n) => ({ 'up, s': n, failed: 0, 'own, s': 2 }));
  expect(
    renderColumns({ [RIVAL]: kubeadm, quorate })
      .split('\n')
      .slice(2),
  ).toEqual([
    '| up, s | 6.0 (9.0) | 1.50 (4.0) | 4.0× |',
    '| failed | 6 (9) | 0 (0) |  |',
    '| own, s |  | 2.0 (2.0) |  |',
  ]);
});

it('an outage is the longest gap, and unknown without two acknowledgements', () => {
  expect([longestGap([0, 50, 900, 950]), longestGap([7])]).toEqual([850, Number.NaN]);
});

it.each(PARTS_WITH_TABLE)('the page has a place for %s', (part) => {
  expect(replaceGenerated(readFileSync(PAGE, 'utf8'), 'FIGURES', part)).toContain(
    `${part}:begin -->\n\nFIGURES\n\n<!--`,
  );
});

it('the page names no commits and no tests', () => {
  expect(readFileSync(PAGE, 'utf8').match(/\bcommit\s+`?[\da-f]{7,}|make test\S*/gi)).toBeNull();
});

it('a busy host is refused, and one that calms down is not', async () => {
  const ctx = recordingContext();
  await expect(requireQuietHost(ctx, async () => 0.6)).rejects.toThrow('0.6 cores busy');
  const samples = [2, 1, 0.1];
  await requireQuietHost(ctx, async () => samples.shift() ?? 2);
  expect(samples).toEqual([]);
});

it.each(PARTS_WITH_TABLE)('the table of %s can be read and written without a change', (part) => {
  const text = aroundGenerated(readFileSync(PAGE, 'utf8'), part)[1].trim();
  const table = parseTable(text);
  const lines = (page: string) => page.split('\n').sort();
  expect(lines(renderTable(`make bench ARGS="--only ${part}"`, Object.keys(table), table))).toEqual(lines(text));
});

describe('a run of one column', () => {
  const titles = ['stock kubeadm', RIVAL, 'quorate'];
  const old = '3 rounds. Kubernetes v1. Xeon.';
  const former = {
    'stock kubeadm': { method: old, cells: { 'former, s': '9.0 (9.5)', 'up, s': '8.0 (9.0)' } },
    quorate: { method: old, cells: { 'up, s': '2.0 (3.0)' } },
  };
  const rewritten = (method: string, order = titles) =>
    renderTable('make', order, { [RIVAL]: { method, cells: { 'up, s': '3.0' } } }, former);

  it('keeps the others with their method, and compares quorate with the tuned kubeadm', () => {
    expect(rewritten('4 rounds. Kubernetes v1. Xeon.')).toBe(`\`make\`

- stock kubeadm, quorate: ${old}
- tuned kubeadm: 4 rounds. Kubernetes v1. Xeon.

|  | stock kubeadm | tuned kubeadm | quorate | ratio |
| --- | ---: | ---: | ---: | ---: |
| up, s | 8.0 (9.0) | 3.0 | 2.0 (3.0) | 1.5× |
| former, s | 9.0 (9.5) |  |  |  |`);
    expect(parseTable(rewritten('1 round. Kubernetes v1. Xeon.'))).toMatchObject(former);
  });

  it.each(['EPYC', 'Xeon @ 2.00GHz', 'Xeon, 4 cores'])('on %s drops the columns of other hardware', (hardware) => {
    const method = `1 round. Kubernetes v1. ${hardware}.`;
    expect(parseTable(rewritten(method))).toEqual({ [RIVAL]: { method, cells: { 'up, s': '3.0' } } });
  });

  it.each(['3 rounds. Kubernetes v2. Xeon.', '2 rounds. Kubernetes v1. Xeon.'])('gives no ratio with %s', (method) => {
    expect(rewritten(method)).toContain('| tuned kubeadm | quorate |\n');
  });

  it('drops a column that the part does not have, and its rows', () => {
    expect(rewritten(old, titles.slice(1))).not.toMatch(/stock|former/);
  });

  it('builds clusters only for that column', () => {
    const columns = allSeries(recordingContext(), parseOptions(['--tool=tuned'])).flatMap((one) => one.columns);
    const measured = columns.filter(
      ({ isLeftOut, parts }) => !isLeftOut && !['size', 'ssh', 'used'].includes(parts[0] ?? ''),
    );
    expect(measured.map(({ title, parts }) => `${title}: ${parts}`)).toEqual([
      `${RIVAL}: build,idle,outages,applications`,
      `${RIVAL}: evictions`,
      `${RIVAL}: upgrade`,
      `${RIVAL}: capacity`,
    ]);
  });
});

it('any choice of columns is written, and no other upgrade or pod network than that of the page', () => {
  const isWritten = (args: readonly string[]) => parseOptions(args).write;
  expect([[], ['--only', 'upgrade'], ['--tool', 'quorate']].map(isWritten)).toEqual([true, true, true]);
  expect([['--no-write'], ['--from', PREVIOUS_PATCH], ['--cni', 'flannel']].map(isWritten)).toEqual([
    false,
    false,
    false,
  ]);
});

it.each([
  '--only=speed',
  '--rounds=0',
  '--machines=5,many',
  '--hosts=3',
  '--tool=k0s',
  '--from=v9.0.0',
  '--from=old',
  '--fast',
])('refuses %s', (arg) => {
  expect(() => parseOptions([arg])).toThrow(expect.objectContaining({ code: 'USAGE' }));
});
