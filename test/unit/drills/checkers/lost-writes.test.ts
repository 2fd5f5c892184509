import { describe, expect, it } from 'vitest';
import { checkLostWrites } from '../../../../src/drills/checkers/lost-writes.ts';
import type { HistoryRecord } from '../../../../src/drills/history/history.ts';
import { add, final, history, write } from '../../../helpers/drills/build.ts';

const check = (...records: readonly HistoryRecord[]) => checkLostWrites(history(...records));

describe('acknowledged writes', () => {
  it('are all present, uncertain writes may be, and register writes are ignored', () => {
    const uncertain = [add(4, 5, 'c', { type: 'info' }), add(6, 7, 'd', { type: 'info' })];
    const failed = add(8, 9, 'e', { type: 'fail' });
    expect(
      check(add(0, 1, 'a'), add(2, 3, 'b'), ...uncertain, failed, write(0, 1, 'v'), final(20, ['b', 'a', 'c'])),
    ).toEqual({
      check: 'lost-writes',
      verdict: 'pass',
      detail: '2 acknowledged writes, none lost; of 2 uncertain writes, 1 took effect',
      counts: { acknowledged: 2, lost: 0, uncertain: 2, recovered: 1, phantoms: 0 },
    });
  });

  it('are lost when the final reading does not show them', () => {
    const lost = [add(0, 1, 'a', { process: 1 }), add(2, 3, 'b', { process: 1 })];
    expect(check(...lost, add(4, 5, 'c'), final(20, ['c']))).toMatchObject({
      verdict: 'fail',
      detail: '2 writes of 3 acknowledged writes lost, starting with "a", acknowledged at 0.001 s',
      counts: { acknowledged: 3, lost: 2 },
      anomaly: {
        t: 1,
        excerpt: [
          '0.000–0.001 s  s  client 1  add set = "a"  ok',
          '0.002–0.003 s  s  client 1  add set = "b"  ok',
          '0.020 s  final reading of set: 1 element',
        ],
      },
    });
  });

  it.each<[string, readonly HistoryRecord[], string]>([
    ['no client added it', [add(0, 1, 'a'), final(20, ['a', 'x'])], '"x" is in set, but no client added it'],
    [
      'the request to add it definitely failed',
      [add(0, 1, 'a'), add(2, 3, 'x', { type: 'fail' }), final(20, ['a', 'x'])],
      '"x" is in set, but the request to add it definitely failed',
    ],
  ])('are not invented: an element is there though %s', (_name, records, detail) => {
    expect(check(...records)).toMatchObject({ verdict: 'fail', detail, counts: { phantoms: 1, lost: 0 } });
  });

  it('are not counted as invented when they were retried after a failure', () => {
    expect(check(add(0, 1, 'a', { type: 'fail' }), add(2, 3, 'a'), final(20, ['a']))).toMatchObject({
      verdict: 'pass',
    });
  });

  it.each<[string, readonly HistoryRecord[], RegExp]>([
    [
      'a set was not read at the end',
      [add(0, 1, 'a'), add(0, 1, 'b', { key: 'other' }), final(20, ['a'])],
      /^other was not read/,
    ],
    [
      'one was acknowledged behind the final reading',
      [add(0, 1, 'a'), add(19, 21, 'b'), final(20, ['a'])],
      /after the final reading/,
    ],
    ['nothing was acknowledged', [add(0, 1, 'a', { type: 'info' }), final(20, [])], /^no write was acknowledged/],
  ])('are unknown where %s', (_name, records, detail) => {
    expect(check(...records)).toMatchObject({ verdict: 'unknown', detail: expect.stringMatching(detail) });
  });

  it('fail when lost from one set, even if another set was not read', () => {
    expect(check(add(0, 1, 'a'), add(0, 1, 'b', { key: 'other' }), final(20, []))).toMatchObject({ verdict: 'fail' });
  });
});
