import { describe, expect, it } from 'vitest';
import type { OperationType } from '../../../../src/drills/history/history.ts';
import { renderDrillHtml } from '../../../../src/drills/report/html/page.tsx';
import { reportOf, scenarioOf, skippedScenario } from './fixture.ts';
import { type Recipe, randomOf } from './fixture-run.ts';
import { readMarkup } from './markup.ts';
import { apiServerKill, etcdLeaderKill, greenReport, HOSTILE, hostileReport, sampleReport } from './scenarios.ts';

const textOf = (page: string) => readMarkup(page, 'html').texts.join('');

describe('the HTML report', () => {
  it('shows a failed and a skipped scenario', async () => {
    const small: Recipe = { ...etcdLeaderKill, repetitions: 3 };
    const page = renderDrillHtml(
      reportOf([scenarioOf(small, 'default'), skippedScenario(apiServerKill, 'fast', 'it needs 3 control planes')]),
    );
    const own = page.replace(/<(style|script)>.*?<\/\1>/gs, '').replaceAll(/(?=<(?:section|tr|div|h\d)\b)/g, '\n');
    await expect(own).toMatchFileSnapshot('../../../golden/drill/report.html');
  });

  it.each([
    ['writes are lost', sampleReport, '2 acknowledged writes lost'],
    ['all is well', greenReport, 'The drill passed'],
    ['something failed', hostileReport, '1 of 2 drills failed'],
    ['nothing ran', () => reportOf([skippedScenario(apiServerKill, 'fast', 'no')]), 'No drill ran'],
  ])('says so when %s', (_case, report, headline) => {
    const { elements, texts } = readMarkup(renderDrillHtml(report()), 'html');
    expect(elements.filter((name) => name === 'h1')).toHaveLength(1);
    expect(texts).toContain(headline);
  });

  it('shows every limit with what was measured, on both profiles', () => {
    const text = textOf(renderDrillHtml(sampleReport()));
    for (const words of ['default', 'fast', '≤ 3 s', '≤ 1.5 s', '1.81 s', '3 of 4 measured', 'it needs 3 zones'])
      expect(text).toContain(words);
  });

  it('shows the anomaly with its records, and the repetition that had it', () => {
    const text = textOf(renderDrillHtml(sampleReport()));
    expect(text).toContain('First anomaly, repetition 3, 10.91 s into the history');
    expect(text).toContain('add drill-set 733      ok    7 ms  revision 48215   <- not there at the end');
    expect(text).toContain('The worst of 10 repetitions: repetition 3');
  });

  it('names every picture, every table and every column', () => {
    const page = renderDrillHtml(sampleReport());
    const { elements, attributes } = readMarkup(page, 'html');
    const many = (name: string) => elements.filter((element) => element === name).length;
    const pictures = attributes.filter(({ name, value }) => name === 'role' && value === 'img');
    expect(pictures.length).toBeGreaterThan(20);
    expect(page.match(/<svg(?![^>]*aria-(?:label|hidden)=)/g)).toBeNull();
    expect(page.match(/<section class="scroll"[^>]* aria-label="[^"]+"/g)).toHaveLength(many('table'));
    expect(page.match(/<th(?![^>]*scope=)[\s>]/g)).toBeNull();
  });
});

describe('the security of the page', () => {
  it('allows only its own script, and loads nothing', () => {
    const page = renderDrillHtml(sampleReport());
    const { attributes } = readMarkup(page, 'html');
    const policy = attributes.find(({ value }) => value.startsWith('default-src'));
    expect(policy?.value).toBe("default-src 'none'; style-src 'unsafe-inline'; script-src 'unsafe-inline'");
    expect(attributes.filter(({ name }) => ['src', 'srcset', 'action'].includes(name) || /^on/.test(name))).toEqual([]);
    expect(attributes.filter(({ name, value }) => name === 'href' && !value.startsWith('#'))).toEqual([]);
    expect(page).not.toMatch(/@import|@font-face|url\((?!#)/);
  });

  it('does not depend on what names and errors hold', () => {
    const tame = readMarkup(renderDrillHtml(sampleReport()), 'html');
    const { elements, attributes, texts } = readMarkup(renderDrillHtml(hostileReport()), 'html');
    expect(elements.filter((name) => name === 'script')).toHaveLength(1);
    expect([...new Set(elements)].filter((name) => !tame.elements.includes(name))).toEqual([]);
    const names = new Set(tame.attributes.map(({ name }) => name));
    expect(attributes.filter(({ name }) => !names.has(name))).toEqual([]);
    expect(attributes.filter(({ name, value }) => name === 'style' && !/^[a-z\d:;.%]+$/.test(value))).toEqual([]);
    expect(texts.join('')).toContain(HOSTILE.slice(0, 20));
    expect(texts.join('').replace(/[\n\t]/g, '')).not.toMatch(/[\p{Cc}\p{Bidi_Control}]/u);
  });
});

describe('the size of the page', () => {
  const random = randomOf(7);
  const types: readonly OperationType[] = ['ok', 'fail', 'info'];
  /** 20 series that break off again and again. */
  const noisy = Array.from({ length: 20 }, () =>
    Array.from({ length: 400 }, () => (random() < 0.85 ? 'ok' : (types[Math.floor(random() * 3)] ?? 'ok'))),
  );
  const recipe = (at: number): Recipe => ({
    ...apiServerKill,
    name: `scenario-${at}`,
    slots: 40,
    spoil: (run) => ({
      ...run,
      series: noisy.map(
        (slots, index) =>
          ({
            ...(run.series[index % run.series.length] ?? run.series[0]),
            name: `series-${index}`,
            slots,
          }) as (typeof run.series)[number],
      ),
    }),
  });

  it('stays below 5 MB with 40 scenarios on both profiles, 10 repetitions, 20 series of 400 slots', () => {
    const recipes = Array.from({ length: 40 }, (_, at) => recipe(at));
    const report = reportOf(recipes.flatMap((one) => [scenarioOf(one, 'default'), scenarioOf(one, 'fast')]));
    const page = renderDrillHtml(report);
    expect(Buffer.byteLength(page)).toBeLessThan(5_000_000);
    // It has been drawn: all scenarios, and all series of each one's worst repetition.
    expect(page.match(/class="band"/g)).toHaveLength(40 * 2 * 20);
  });
});
