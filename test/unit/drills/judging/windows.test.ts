import { describe, expect, it } from 'vitest';
import type { OperationType } from '../../../../src/drills/history/history.ts';
import { operationsBySeries, outageWindows, probingEnd, recoveryTime } from '../../../../src/drills/judging/windows.ts';
import { history, mark, op } from '../../../helpers/drills/build.ts';

/** One operation every 50 ms, each of 10 ms: o = ok, f = refused, i = no answer. */
const every50 = (pattern: string) =>
  [...pattern].map((letter, index) => {
    const type: OperationType = letter === 'o' ? 'ok' : letter === 'f' ? 'fail' : 'info';
    const error = { fail: 'connect ECONNREFUSED', info: 'no answer in 1000 ms', ok: undefined }[type];
    return op(index * 50, index * 50 + 10, { type, ...(error === undefined ? {} : { error }) });
  });
const spans = (pattern: string, end = 10_000) =>
  outageWindows(every50(pattern), end).map(({ fromMs, toMs }) => [fromMs, toMs]);

describe('an outage', () => {
  it('is from the last success to the first of three in a row, when they were answered', () => {
    expect(outageWindows(every50('ooofifooo'), 10_000)).toEqual([
      { fromMs: 110, toMs: 310, failed: 3, errors: ['2 × connect ECONNREFUSED', '1 × no answer in 1000 ms'] },
    ]);
  });

  it.each([
    ['does not exist where nothing failed', 'ooooo', []],
    ['goes on over one or two successes', 'oofofoofooo', [[60, 410]]],
    ['ends at the very third success', 'oofooo', [[60, 160]]],
    [
      'is one of several',
      'ofoooofooo',
      [
        [10, 110],
        [260, 360],
      ],
    ],
    ['begins with the first question where nothing had succeeded', 'ffooo', [[0, 110]]],
    ['lasts to the end of probing where three successes never came', 'oofoo', [[60, 10_000]]],
    ['lasts from beginning to end where nothing ever worked', 'fff', [[0, 10_000]]],
  ])('%s', (_name, pattern, expected) => {
    expect(spans(pattern)).toEqual(expected);
  });

  it('begins when the failing operation did, where a success before it was answered later than that', () => {
    const operations = [
      op(0, 900, {}),
      op(50, 1050, { type: 'info' }),
      op(1100, 1110, {}),
      op(1150, 1160, {}),
      op(1200, 1210, {}),
    ];
    expect(outageWindows(operations, 2000).map(({ fromMs, toMs }) => [fromMs, toMs])).toEqual([[50, 1110]]);
  });

  it('is counted from the start of a request that hung while others succeeded', () => {
    const answered = [100, 150, 200, 250].map((t) => op(t, t + 5, {}));
    const operations = [op(0, 5, {}), op(50, 1050, { type: 'info' }), ...answered];
    expect(outageWindows(operations, 2000).map(({ fromMs, toMs }) => [fromMs, toMs])).toEqual([[5, 105]]);
  });
});

describe('probing', () => {
  it('ends at its mark, and later requests belong to no series', () => {
    const recorded = history(op(10, 20, {}), op(150, 160, {}), mark(100, 'probing-ended'));
    expect(probingEnd(recorded)).toBe(100);
    expect(operationsBySeries(recorded).get('s')).toHaveLength(1);
  });

  it('ends with the last response in a history without that mark', () => {
    expect(probingEnd(history(op(10, 400, {}), op(150, 160, {})))).toBe(400);
  });

  it('tells when a series works again: at the first of three successes that were asked for from then on', () => {
    const operations = every50('ooofoofooo');
    expect(recoveryTime(operations, 0)).toBe(10);
    expect(recoveryTime(operations, 60)).toBe(360);
    expect(recoveryTime(operations, 360)).toBeUndefined();
  });
});
