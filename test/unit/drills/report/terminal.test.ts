import { describe, expect, it } from 'vitest';
import { makeStyle } from '../../../../src/core/terminal/style.ts';
import { ASCII_THEME, PLAIN_THEME } from '../../../../src/core/terminal/theme.ts';
import { renderDrillReport, renderRunLine } from '../../../../src/drills/report/terminal.ts';
import { greenReport, hostileReport, sampleReport } from './scenarios.ts';

const GOLDEN = '../../../golden/drill';
const runsOf = (report: ReturnType<typeof sampleReport>) => report.scenarios.flatMap(({ runs }) => runs);

describe('a report on a terminal', () => {
  it('has a block for each scenario, all problems, and the totals', async () => {
    await expect(`${renderDrillReport(sampleReport(), PLAIN_THEME)}\n`).toMatchFileSnapshot(`${GOLDEN}/report.txt`);
  });

  it('reports no problems when everything passed', () => {
    const text = renderDrillReport(greenReport(), PLAIN_THEME);
    expect(text.split('\n').at(-1)).toBe(
      '✓ 14,210 acknowledged writes, 0 lost; 1 scenario passed, 0 failed, 0 unknown, 0 skipped',
    );
    expect(text).not.toMatch(/✗|\?/);
  });

  it('keeps to the width of the terminal where numbers are', () => {
    const lines = renderDrillReport(sampleReport(), { ...PLAIN_THEME, width: 80 }).split('\n');
    const rows = lines.filter((line) => /≤/.test(line));
    expect(rows.length).toBeGreaterThan(20);
    expect(rows.filter((line) => line.length > 80)).toEqual([]);
  });

  it('is ASCII where the locale has no more', () => {
    expect(renderDrillReport(sampleReport(), ASCII_THEME)).toMatch(/^[\n\x20-\x7e]*$/);
  });

  it('warns about a host without idle CPU', () => {
    const withIdle = (hostIdle: number) => {
      const report = greenReport();
      const scenarios = report.scenarios.map((scenario) => ({
        ...scenario,
        runs: scenario.runs.map((run) => ({ ...run, cost: { ...run.cost, hostIdle } })),
      }));
      return renderDrillReport({ ...report, scenarios }, PLAIN_THEME);
    };
    expect(withIdle(0.03)).toContain('the probe host had only 3 % idle CPU');
    expect(withIdle(0.4)).toBe(renderDrillReport(greenReport(), PLAIN_THEME));
  });

  it('colours what failed, and what is lost', () => {
    const text = renderDrillReport(sampleReport(), { ...PLAIN_THEME, style: makeStyle(true) });
    expect(text).toContain('\u001b[31m✗\u001b[39m');
    expect(text).toContain('\u001b[31m2 lost\u001b[39m');
  });

  it('lets no control character of a name or an error through', () => {
    for (const text of [
      renderDrillReport(hostileReport(), PLAIN_THEME),
      ...runsOf(hostileReport()).map((run) => renderRunLine(run, PLAIN_THEME)),
    ]) {
      expect(text).toContain('\\u{1b}[2J\\u{0}');
      expect(text.replaceAll('\n', '')).not.toMatch(/[\p{Cc}\p{Cs}\p{Bidi_Control}]/u);
    }
  });
});

describe('a repetition in one line', () => {
  it.each([
    [
      'api-server-kill',
      'default',
      1,
      /^✓ api-server-kill {2}default #1 {2}worst outage 1\.\d\d s \(api-write-reused\) · 45\.0 s$/,
    ],
    ['etcd-leader-kill', 'default', 3, /^✗ .*lost-writes: 1,418 acknowledged writes, 2 of them are not there$/],
    ['partition-minority', 'fast', 2, /^\? .*timers of the prober were 840 ms late/],
    ['vip-holder-power-off', 'fast', 7, /^✗ .*new connections through the VIP are served again: 1\.8\d s$/],
  ])('%s on %s, number %i', (scenario, profile, repetition, expected) => {
    const run = runsOf(sampleReport()).find(
      (one) => one.scenario === scenario && one.profile === profile && one.repetition === repetition,
    );
    expect(run && renderRunLine(run, PLAIN_THEME)).toMatch(expected);
  });
});
