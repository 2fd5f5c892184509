import { describe, expect, it } from 'vitest';
import { checkWatch } from '../../../../src/drills/checkers/watch.ts';
import type { HistoryRecord } from '../../../../src/drills/history/history.ts';
import { setName } from '../../../../src/drills/probes/api.ts';
import { ETCD_SET } from '../../../../src/drills/probes/etcd.ts';
import { WATCHED_KEYS } from '../../../../src/drills/probes/informer.ts';
import { header, history, mark, series, watch, write } from '../../../helpers/drills/build.ts';

const streams = header({ series: [series('stream', 'stream')] });
const check = (...records: readonly HistoryRecord[]) => checkWatch(history(streams, ...records));
const written = (revision: number, value = `v${revision}`) => write(revision, revision + 0.5, value, { revision });
const put = (t: number, revision: number, value = `v${revision}`) => watch(t, 'put', revision, 'r', value);
const three = [written(11), written(12), written(13)];

describe('a watch is ordered and complete', () => {
  it.each<[string, readonly HistoryRecord[]]>([
    ['from its list on', [...three, watch(10, 'listed', 10), put(11, 11), put(12, 12), put(13, 13)]],
    ['whatever happened before its list, or behind its end', [...three, watch(11, 'listed', 11), put(12, 12)]],
    [
      'over an interruption',
      [
        ...three,
        watch(10, 'listed', 10),
        put(11, 11),
        watch(11.5, 'ended'),
        watch(11.6, 'opened', 11),
        put(12, 12),
        put(13, 13),
      ],
    ],
    [
      'when a new list jumps over what it missed',
      [...three, watch(10, 'listed', 10), put(11, 11), watch(12.5, 'listed', 12), put(13, 13)],
    ],
    [
      'with bookmarks between',
      [...three, watch(10, 'listed', 10), put(11, 11), watch(11.1, 'bookmark', 11), put(12, 12), put(13, 13)],
    ],
    [
      'when it was opened without a list, at a revision that it delivers',
      [...three, watch(10, 'opened', 11), put(11, 11), put(12, 12), put(13, 13)],
    ],
    ['or does not', [...three, watch(10, 'opened', 11), put(12, 12), put(13, 13)]],
    [
      'with events of others, whose revisions nobody here knows',
      [...three, watch(10, 'listed', 10), put(11, 11), put(12, 12), put(13, 13), watch(14, 'put', 14, 'foreign', 'x')],
    ],
    [
      'though writes to keys that it does not watch are not delivered',
      [
        written(11),
        write(12, 12.5, 'x', { key: 'other', revision: 12 }),
        written(13),
        watch(10, 'listed', 10),
        put(11, 11),
        put(13, 13),
      ],
    ],
    [
      'with a set that came into being without an element',
      [
        written(11),
        write(13, 14, 'x', { name: 'add', revision: 13 }),
        watch(10, 'listed', 10),
        put(11, 11),
        watch(12, 'put', 12, 'r'),
        put(14, 13, 'x'),
      ],
    ],
    [
      'with a write that nobody could tell of',
      [written(11), write(11.6, 12, 'v12', { type: 'info' }), watch(10, 'listed', 10), put(11, 11), put(12, 12)],
    ],
  ])('%s', (_name, records) => {
    expect(check(...records)).toMatchObject({ verdict: 'pass' });
  });
});

describe('a watch fails the check', () => {
  it.each<[string, readonly HistoryRecord[], string]>([
    [
      'when it misses an acknowledged write',
      [...three, watch(10, 'listed', 10), put(11, 11), put(13, 13)],
      'stream never delivered revision 12 ("v12" of r), but was past it at 0.013 s',
    ],
    [
      'when it goes on behind what it missed',
      [...three, watch(10, 'listed', 10), put(11, 11), watch(12.5, 'opened', 12), put(13, 13)],
      'stream never delivered revision 12 ("v12" of r), but was past it at 0.013 s',
    ],
    [
      'when a bookmark is past what it missed',
      [...three, watch(10, 'listed', 10), put(11, 11), watch(13, 'bookmark', 13)],
      'stream never delivered revision 12 ("v12" of r), but was past it at 0.013 s (and 1 more)',
    ],
    [
      'when it delivers an event twice',
      [...three, watch(10, 'listed', 10), put(11, 11), put(12, 11)],
      'stream repeats revision 11 at 0.012 s, after 11',
    ],
    [
      'when it goes back',
      [...three, watch(10, 'listed', 10), put(11, 11), put(12, 12), put(13, 11)],
      'stream goes back to revision 11 at 0.013 s, after 12',
    ],
    [
      'when a list is of an older state',
      [...three, watch(10, 'listed', 10), put(11, 11), put(12, 12), watch(13, 'listed', 11)],
      'stream goes back to revision 11 at 0.013 s, after 12',
    ],
    [
      'when a value is not what was written',
      [...three, watch(10, 'listed', 10), put(11, 11, 'v12')],
      'stream delivered "v12" of r with revision 11 at 0.011 s, but that revision belongs to "v11" of r',
    ],
    [
      'when the event of a write has no value',
      [...three, watch(10, 'listed', 10), watch(11, 'put', 11, 'r')],
      'stream delivered nothing of r with revision 11 at 0.011 s, but that revision belongs to "v11" of r',
    ],
    [
      'when a value was never written',
      [written(11), watch(10, 'listed', 10), put(11, 11), put(12, 12, 'x')],
      'stream delivered "x" of r with revision 12 at 0.012 s, which no client wrote',
    ],
    [
      'when a write had certainly failed',
      [written(11), write(1, 2, 'x', { type: 'fail' }), watch(10, 'listed', 10), put(11, 11), put(12, 12, 'x')],
      'stream delivered "x" of r with revision 12 at 0.012 s, which no client wrote',
    ],
  ])('%s', (_name, records, detail) => {
    expect(check(...records)).toMatchObject({ verdict: 'fail', detail });
  });

  it('when it is open and delivers no more, long before probing ends', () => {
    const records = [...three, watch(10, 'listed', 10), put(11, 11), mark(6_000, 'probing-ended')];
    expect(check(...records).anomaly?.text).toContain('is open and delivered nothing after revision 11');
  });

  it('when it ended and was never opened again, though writes were acknowledged', () => {
    const records = [
      ...three,
      watch(10, 'listed', 10),
      put(11, 11),
      watch(11.5, 'ended'),
      mark(6_000, 'probing-ended'),
    ];
    expect(check(...records)).toMatchObject({
      verdict: 'fail',
      detail: expect.stringContaining('stream has not been open since 0.011 s and delivered nothing after revision 11'),
    });
  });

  it('and the anomaly shows the write with the events before and after it', () => {
    const result = check(...three, watch(10, 'listed', 10), put(11, 11), put(13, 13));
    expect(result.anomaly?.excerpt).toEqual([
      expect.stringMatching(/write r = "v12" {2}ok, revision 12$/),
      '0.011 s  stream  put r = "v11"  revision 11',
      '0.013 s  stream  put r = "v13"  revision 13',
    ]);
  });
});

it('a stream fails if it delivers nothing for a key that it must deliver', () => {
  const named = header({ series: [{ ...series('stream', 'stream'), keys: ['r', 'other'] }] });
  const missed = write(12, 12.5, 'x', { key: 'other', revision: 12 });
  const records = [written(11), missed, written(13), watch(10, 'listed', 10), put(11, 11), put(13, 13)];
  expect(checkWatch(history(named, ...records))).toMatchObject({ verdict: 'fail', counts: { missed: 1 } });
  // Of an older history nobody knows what the stream had to deliver.
  expect(check(...records)).toMatchObject({ verdict: 'pass' });
});

it('a stream must deliver a set created while it watched, but not a set that exists only in etcd', () => {
  const named = header({ series: [{ ...series('stream', 'stream'), keys: WATCHED_KEYS }] });
  const added = (key: string) => write(12, 12.5, 'x', { name: 'add', key, revision: 12 });
  const seen = [watch(10, 'listed', 10), watch(11, 'bookmark', 11), watch(13, 'put', 13, 'r1', 'y')];
  expect(checkWatch(history(named, added(setName('p', 2)), ...seen))).toMatchObject({ counts: { missed: 1 } });
  expect(checkWatch(history(named, added(ETCD_SET), ...seen))).toMatchObject({ verdict: 'pass' });
});

it('a stream that ended for good is unknown if writes have failed since', () => {
  const failed = write(5_900, 5_990, 'x', { type: 'info' });
  const records = [...three, watch(10, 'listed', 10), put(11, 11), watch(11.5, 'ended'), failed];
  expect(check(...records, mark(6_000, 'probing-ended'))).toMatchObject({ verdict: 'unknown' });
  expect(check(...records.slice(0, -1), mark(4_000, 'probing-ended'))).toMatchObject({ verdict: 'pass' });
});

it.each([
  ['no stream', checkWatch(history(written(11)))],
  ['a stream that delivered nothing', check(written(11), watch(10, 'listed', 10))],
])('nothing is proved by %s', (_name, result) => {
  expect(result).toMatchObject({ verdict: 'unknown' });
});
