// The page of `quorate assess --html`.
import type { Page } from 'playwright-core';
import { describe, expect, it } from 'vitest';
import { renderAssessmentHtml } from '../../src/assess/report/page.tsx';
import { useBrowser } from '../dashboard/browser/browser.ts';
import { twoHundredWorkloads } from '../helpers/assess/large-cluster.ts';
import { hostileRecording, shopAssessment } from '../helpers/assess/shop.ts';

describe('the page of an assessment', () => {
  const open = useBrowser();

  /** Without the page's own policy, which would hide markup that got through. */
  async function show(html: string, width = 1280): Promise<{ readonly page: Page; readonly requests: string[] }> {
    const page = await (await open('healthy', { viewport: { width, height: 900 } })).page.context().newPage();
    const requests: string[] = [];
    page.on('request', (request) => requests.push(request.url()));
    await page.setContent(html.replace(/<meta http-equiv="Content-Security-Policy".*/, ''));
    return { page, requests };
  }

  it('shows each node in its zone with what stops, and links to the reason', async () => {
    const { page, requests } = await show(renderAssessmentHtml(shopAssessment()));
    const zone = page.locator('.zone', { hasText: 'Zone eu-1a' });
    expect(await zone.locator('.nodes .tile.ok b').allTextContents()).toEqual(['cp1']);
    expect(await zone.locator('.nodes .tile.failed :is(b, li)').allTextContents()).toEqual(['w1', 'shop/db']);
    const target = (await zone.locator('.nodes .tile.failed').getAttribute('href')) ?? '';
    expect(await page.locator(`${target} :is(th, td)`).allTextContents()).toContain('its volume is local');
    const links = await page.locator('a[href]').evaluateAll((all) => all.map((link) => link.getAttribute('href')));
    for (const link of new Set(links)) expect(await page.locator(link ?? '').count(), link ?? '').toBe(1);
    expect(requests).toEqual([]);
  });

  it('shows 200 workloads against the failures, and filters them under its own policy', async () => {
    const report = shopAssessment(twoHundredWorkloads());
    const page = await (await open('healthy', { viewport: { width: 1280, height: 900 } })).page.context().newPage();
    await page.setContent(renderAssessmentHtml(report));
    const names = page.locator('.matrix tbody tr:visible th');
    expect(await names.count()).toBe(report.applications.length);
    expect((await names.allTextContents()).slice(0, 15).filter((name) => !name.includes('.example.com'))).toEqual([]);
    await page.getByLabel('Filter').fill('SITE-15 host');
    expect(await names.allTextContents()).toEqual(['site-15.example.com host name']);
    const { failures = [] } = report.applications.find(({ name }) => name === 'site-15.example.com') ?? {};
    expect(await page.locator('.matrix tr:visible td.cell.sign').count()).toBe(failures.length);
    await page.getByLabel('Filter').fill('');
    await page.getByLabel('only what stops').check();
    expect(await page.locator('.matrix tr:visible .outcome.ok').count()).toBe(0);
    expect(await page.evaluate('document.documentElement.scrollWidth')).toBe(1280);
  });

  it('finds what a zone stops, explains its signs, and cuts no word on a phone', async () => {
    const { page } = await show(renderAssessmentHtml(shopAssessment()));
    await page.getByLabel('Filter').fill('zone eu-1a');
    expect((await page.locator('.matrix tbody tr:visible th').allTextContents()).join()).toContain('shop');
    expect(await page.locator('.key .sign.failed').textContent()).toBe('stays down');
    await page.getByLabel('Filter').fill('');
    await page.screenshot({ path: 'coverage/screenshots/assessment-wide.png' });
    await page.setViewportSize({ width: 360, height: 740 });
    const cells = await page.locator(':is(.matrix, .failure) :is(th, td):visible').all();
    for (const box of await Promise.all(cells.map((cell) => cell.boundingBox()))) {
      expect(box?.width).toBeGreaterThan(280);
      expect((box?.x ?? 0) + (box?.width ?? 0)).toBeLessThanOrEqual(360);
    }
    await page.screenshot({ path: 'coverage/screenshots/assessment-phone.png', fullPage: true });
  });

  it('keeps markup and control characters in names as text, also on a phone', async () => {
    const { page, requests } = await show(renderAssessmentHtml(shopAssessment(hostileRecording())), 375);
    expect(await page.locator('img, script:not(body > script:last-child), [onerror]').count()).toBe(0);
    expect(await page.title()).toMatch(/^shop\.example\.com<img src=x .*: prod<img src=x /);
    for (const place of [
      '.cluster b',
      '.zone > .tile b',
      '.nodes .tile b',
      '.tile li',
      '.command',
      '.failure td',
      '.matrix tbody th',
    ]) {
      const texts = (await page.locator(place).allTextContents()).join('');
      expect(texts, place).toContain('<img src=x onerror=');
      expect(texts, place).toContain('\\u{1b}[2J');
    }
    // Patches have several lines.
    const text = (await page.locator('#app').textContent())?.replaceAll('\n', '');
    expect(text).not.toMatch(/[\p{Cc}\p{Bidi_Control}]/u);
    expect(await page.evaluate('document.documentElement.scrollWidth')).toBe(375);
    expect(requests).toEqual([]);
  });
});
