// From the probes of a watched application to its row in the reports.
import { describe, expect, it } from 'vitest';
import { PLAIN_THEME } from '../../../../src/core/terminal/theme.ts';
import type { HistoryRecord, WatchedInfo } from '../../../../src/drills/history/history.ts';
import { parseHistory } from '../../../../src/drills/history/read-history.ts';
import { judgeRun, summarize } from '../../../../src/drills/judging/judge.ts';
import { renderDrillHtml } from '../../../../src/drills/report/html/page.tsx';
import { worstOutage } from '../../../../src/drills/report/summary.ts';
import { renderDrillReport } from '../../../../src/drills/report/terminal.ts';
import { type KeptState, keptSeriesOf } from '../../../../src/drills/watched/kept.ts';
import { isWatchedPending, NODE_UNREACHABLE, RETRY_SUCCEEDED } from '../../../../src/drills/watched/outcome.ts';
import { watchedNotes, watchedRows } from '../../../../src/drills/watched/words.ts';
import { fault, header, history, mark, op, series, state } from '../../../helpers/drills/build.ts';
import { makeScenario } from '../../../helpers/drills/drill.ts';
import { reportOf } from '../report/fixture.ts';
import { readMarkup } from '../report/markup.ts';

type Predicted = WatchedInfo['predicted'];
const NAME = 'service/shop/web';
const KEEPS: Predicted = { outcome: 'keeps-serving', cause: 'survives', why: 'none of its pods is there' };
const RETURNS: Predicted = { ...KEEPS, outcome: 'returns', why: 'its only pod is there', seconds: { min: 8, max: 12 } };
const STAYS: Predicted = { outcome: 'stays-down', cause: 'local-volume', why: 'its volume is local' };
const ERRORS: Readonly<Record<string, string>> = { x: 'Connection refused', p: RETRY_SUCCEEDED, '?': NODE_UNREACHABLE };
const scenario = makeScenario({ name: 'power-off', expects: [] });

/** A probe a second from the injection on: `.` succeeds, and ERRORS has the others. `|`: healing. `!`: NotReady. */
function recordsOf(predicted: Predicted, probes: string): HistoryRecord[] {
  const records: HistoryRecord[] = [
    header({ series: [series(NAME)], watched: [{ series: NAME, service: 'shop/web', predicted }] }),
    ...[op(0, 1, { series: NAME }), mark(500, 'steady'), fault(1000, 'injecting', ['w1']), fault(1000, 'injected')],
  ];
  let t = 1000;
  for (const sign of probes) {
    const error = ERRORS[sign];
    if (sign === '|') records.push(fault(t - 500, 'healing'));
    else if (sign === '!') records.push(state(t, 'node', 'w1', 'Unknown'));
    else records.push(op(t, t + 1, { series: NAME, ...(error && { type: 'fail', error }) }));
    if (!'|!'.includes(sign)) t += 1000;
  }
  return records;
}

/** As the file is written and read. */
function runOf(predicted: Predicted, probes: string) {
  const lines = recordsOf(predicted, probes).map((record) => `${JSON.stringify(record)}\n`);
  return judgeRun(parseHistory(lines.join('')), scenario);
}

it.each([
  [KEEPS, '......|...', 'kept serving', 'as predicted'],
  [KEEPS, 'p.ppxxp.p...|.', 'kept serving, 7 errors in 8 s', 'as predicted'],
  [KEEPS, '.xxxx...|.', 'returned after 4 s', 'not as predicted'],
  [KEEPS, '.xxxx|x.', 'stayed down, 5 s', 'not as predicted'],
  [KEEPS, '....|.xxxx.', 'kept serving; 4 s down after healing', 'as predicted'],
  [RETURNS, 'xxxxxxxxxx...|.', 'returned after 10 s', 'as predicted'],
  [RETURNS, 'xxxx...|.', 'returned after 4 s', 'shorter'],
  [RETURNS, `${'x'.repeat(16)}...|.`, 'returned after 16 s', 'longer'],
  [RETURNS, 'xxxxxx|xx.', 'stayed down, 8 s', 'fault too short'],
  [RETURNS, `${'x'.repeat(20)}|x.`, 'stayed down, 21 s', 'not as predicted'],
  [RETURNS, '......|.', 'kept serving', 'not as predicted'],
  [STAYS, 'xxx!xxx|xx.', 'stayed down, 8 s', 'as predicted'],
  [STAYS, 'xxxxxx|xx.', 'stayed down, 8 s', 'fault too short'],
  [STAYS, 'xxx!xxx|xx', 'stayed down, 7 s; still down at the end', 'as predicted'],
  [STAYS, 'xxx!xxx...|.', 'returned after 6 s', 'not as predicted'],
  [KEEPS, '..???????..|.', 'not measured: probes are missing', 'unknown'],
  [{ ...KEEPS, outcome: 'unknown' }, '......|.', 'kept serving', 'unknown'],
] as const)('case %#: %o and the probes %s', (predicted, probes, measured, result) => {
  expect(watchedRows([runOf(predicted, probes)])).toMatchObject([{ measured, result }]);
});

it('suggests a --hold that is long enough for the prediction', () => {
  const run = runOf({ ...RETURNS, seconds: { min: 341, max: 375 } }, 'xxxxxx|x.');
  expect(watchedNotes([run])[0]).toMatch(/--hold 7m$/);
});

it('changes neither a check nor the worst outage', () => {
  const [up, down] = [runOf(KEEPS, '......|..'), runOf(KEEPS, 'xxxxxx|x.')];
  expect([down.verdict, down.checks]).toEqual([up.verdict, up.checks]);
  expect(worstOutage([down])).toBeUndefined();
});

it('adds nothing to the report of a history without --watch', () => {
  expect(judgeRun(history(), scenario)).not.toHaveProperty('watched');
});

describe('a drill waits', () => {
  const isPending = (predicted: Predicted, probes: string, ...more: HistoryRecord[]) =>
    isWatchedPending(history(...recordsOf(predicted, probes), ...more));

  it('until an application has responded three times', () => {
    expect(['xxx', 'xxx..', 'xxx...', 'ppp'].map((one) => isPending(RETURNS, one))).toEqual([true, true, false, false]);
  });

  it('for one that stays down until its own pods are replaced, and again after the healing', () => {
    const replaced = [state(0, 'pods', 'w1', '1'), state(2000, 'pods', 'w2', '1')];
    expect(isPending(STAYS, 'xxx')).toBe(true);
    expect(isPending(STAYS, 'xxx', ...replaced)).toBe(false);
    expect(isPending(STAYS, 'xxx|x', ...replaced)).toBe(true);
  });
});

describe('reports', () => {
  const why = '<img src=x> \u001b[2J';
  const report = reportOf([summarize(scenario, [runOf({ ...RETURNS, why }, 'xxxxxxxxxx...|.')])]);

  it('have both sides in one row of the terminal', () => {
    const text = renderDrillReport(report, PLAIN_THEME);
    expect(text).toMatch(/service\/shop\/web +returns after 8 to 12 s +returned after 10 s +as predicted\n/);
    expect(text).toContain('<img src=x> \\u{1b}[2J');
  });

  it('have both sides in the HTML page, as text', () => {
    const { elements, texts } = readMarkup(renderDrillHtml(report), 'html');
    expect(texts.join('|')).toContain('returns after 8 to 12 s|returned after 10 s|as predicted');
    expect(elements).not.toContain('img');
  });
});

describe('connections that are kept open', () => {
  const STATES: Readonly<Record<string, KeptState>> = {
    '.': 'open',
    w: 'waiting',
    f: 'failed',
    h: 'hung',
    c: 'closed',
  };
  const name = keptSeriesOf(NAME);
  /** A state a second. The first is from before the fault. */
  const historyOf = (states: string) => {
    const [first, ...others] = recordsOf(KEEPS, '......|.');
    const kept = [...states].map((sign, at) => op(at * 1000, at * 1000 + 1, { series: name, value: STATES[sign] }));
    const records = [{ ...first, series: [series(NAME), series(name)] }, ...others, ...kept];
    return parseHistory(records.map((record) => `${JSON.stringify(record)}\n`).join(''));
  };

  it.each([
    ['.......', 'none of its open connections hung'],
    ['..wwf..', 'open connections failed after 3 s'],
    ['..wfwh.', 'open connections still hung after 4 s'],
    ['..fwwww', 'open connections still hung after 5 s'],
    ['..www..', 'open connections stalled, and worked again after 3 s'],
    ['c......', 'no connection could be kept open'],
    ['.cccccc', 'no connection could be kept open'],
  ])('%s: %s', (states, text) => {
    const run = judgeRun(historyOf(states), scenario);
    expect(watchedRows([run])).toMatchObject([{ measured: 'kept serving', kept: text }]);
    expect(run.series.map((one) => one.name)).toEqual([NAME]);
  });

  it('hold the drill while they wait', () => {
    expect(['..ww', '..wf'].map((states) => isWatchedPending(historyOf(states)))).toEqual([true, false]);
  });
});
