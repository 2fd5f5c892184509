import { describe, expect, it } from 'vitest';
import { checkRegisters } from '../../../../src/drills/checkers/registers.ts';
import type { HistoryRecord } from '../../../../src/drills/history/history.ts';
import { final, header, history, mark, read, write } from '../../../helpers/drills/build.ts';

const check = (...records: readonly HistoryRecord[]) => checkRegisters(history(...records));
const info = { type: 'info' } as const;
const failed = { type: 'fail' } as const;

describe('a register is linearizable', () => {
  it.each<[string, readonly HistoryRecord[]]>([
    ['read after its write', [write(0, 1, 'a'), read(2, 3, 'a')]],
    ['read as absent before its first write', [read(0, 1, null), write(2, 3, 'a'), read(4, 5, 'a')]],
    ['with the value of the beginning', [header({ registers: { r: 'old' } }), read(0, 1, 'old'), write(2, 3, 'a')]],
    ['read either way while it is written', [write(0, 10, 'a'), read(1, 2, null), read(3, 4, 'a'), read(5, 6, 'a')]],
    [
      'with writes at the same time, in the order that reads show',
      [write(0, 9, 'a'), write(0, 9, 'b'), read(10, 11, 'a')],
    ],
    [
      'though a write that nobody can tell of took effect late',
      [write(0, 1, 'a', info), read(2, 3, null), read(4, 5, 'a')],
    ],
    ['though one never did', [write(0, 1, 'a', info), write(2, 3, 'b'), read(4, 5, 'b')]],
    [
      'whatever reads without an answer would have said',
      [write(0, 1, 'a'), read(2, 3, 'never', info), read(4, 5, 'a')],
    ],
    ['when what ends and what begins at one moment may be in either order', [write(0, 5, 'a'), read(5, 6, null)]],
    ['each key by itself', [write(0, 1, 'a', { key: 'x' }), read(2, 3, null, { key: 'y' })]],
  ])('%s', (_name, records) => {
    expect(check(...records)).toMatchObject({ verdict: 'pass' });
  });
});

describe('a register is not linearizable', () => {
  it.each<[string, readonly HistoryRecord[], RegExp]>([
    [
      'when a read misses a write',
      [write(0, 1, 'a'), read(2, 3, null)],
      /read of nothing from r at 0\.003 s after "a" had been written at 0\.001 s/,
    ],
    [
      'when a value comes back',
      [write(0, 1, 'a'), write(2, 3, 'b'), read(4, 5, 'a')],
      /read of "a" .* after "b" had been written/,
    ],
    [
      'when two reads see two writes in different orders',
      [write(0, 10, 'a'), write(0, 10, 'b'), read(11, 12, 'a'), read(13, 14, 'b')],
      /read of "b" from r at 0\.014 s after "a" had been read at 0\.012 s/,
    ],
    [
      'when the value of the beginning comes back',
      [header({ registers: { r: 'old' } }), write(0, 1, 'a'), read(2, 3, 'old'), read(4, 5, 'a')],
      /read of "old" from r at 0\.003 s after "a" had been written/,
    ],
    [
      'when the value of the beginning is gone',
      [header({ registers: { r: 'old' } }), read(0, 1, null)],
      /never deleted/,
    ],
    [
      'when a write is seen before it was asked for',
      [read(0, 1, 'a'), write(2, 3, 'a')],
      /before it was written at 0\.002 s/,
    ],
    ['when a value is read that no client wrote', [write(0, 1, 'a'), read(2, 3, 'x')], /which no client wrote/],
    [
      'when a write is read that had certainly failed',
      [write(0, 1, 'a', failed), read(2, 3, 'a')],
      /definitely failed/,
    ],
    [
      'when a write that nobody can tell of is seen and then not any more',
      [write(0, 1, 'a', info), read(2, 3, 'a'), read(4, 5, null)],
      /read of nothing .* after "a" had been read/,
    ],
  ])('%s', (_name, records, text) => {
    const result = check(...records);
    expect(result.verdict).toBe('fail');
    expect(result.anomaly?.text).toMatch(text);
  });

  it('and the report shows the first anomaly with its records', () => {
    const result = check(
      write(0, 1, 'v17', { process: 1, series: 'w', revision: 5 }),
      write(2, 3, 'v18', { process: 1, series: 'w', revision: 6 }),
      read(4, 5, 'v18', { process: 2, series: 'r' }),
      read(6, 7, 'v17', { process: 3, series: 'r' }),
      read(8, 9, 'x', { process: 3, series: 'r' }),
    );
    expect(result).toEqual({
      check: 'registers',
      verdict: 'fail',
      detail: 'read of "v17" from r at 0.007 s after "v18" had been read at 0.005 s (and 1 more)',
      counts: { registers: 1, writes: 2, reads: 3, uncertain: 0, anomalies: 2 },
      anomaly: {
        t: 7,
        text: 'read of "v17" from r at 0.007 s after "v18" had been read at 0.005 s',
        excerpt: [
          '0.000–0.001 s  w  client 1  write r = "v17"  ok, revision 5',
          '0.002–0.003 s  w  client 1  write r = "v18"  ok, revision 6',
          '0.004–0.005 s  r  client 2  read r = "v18"  ok',
          '0.006–0.007 s  r  client 3  read r = "v17"  ok',
        ],
      },
    });
  });
});

describe('the final reading', () => {
  const written = [
    write(0, 1, 'a'),
    write(2, 3, 'b'),
    write(4, 9, 'c', info),
    read(5, 6, 'b'),
    mark(10, 'probing-ended'),
  ];
  const atTheEnd = (...present: readonly string[]) => check(...written, final(20, present, 'r'));

  it('has the last acknowledged value, or one that may have come after it', () => {
    expect(atTheEnd('b')).toMatchObject({ verdict: 'pass', counts: { reads: 2 } });
    expect(atTheEnd('c').verdict).toBe('pass');
  });

  it('shows that the last acknowledged write is lost', () => {
    expect(atTheEnd('a').verdict).toBe('fail');
    expect(atTheEnd()).toMatchObject({ verdict: 'fail', anomaly: { t: 20 } });
  });
});

it('nothing is proved where no read was answered', () => {
  expect(check(write(0, 1, 'a'), read(2, 3, 'a', info))).toMatchObject({ verdict: 'unknown' });
});
