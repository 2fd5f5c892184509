import { describe, expect, it } from 'vitest';
import { HOSTILE, type StateName } from '../helpers/dashboard/states.ts';
import { useBrowser } from './browser.ts';

/** Transferred in all; the aim is less than half of it. */
const MAX_BYTES = 200_000;

const VERDICTS: readonly (readonly [StateName, verdict: string, command: string | undefined])[] = [
  ['healthy', 'Survives 1 more failure', undefined],
  ['one-down', 'Survives no failure', 'quorate machine start cp1'],
  ['quorum-lost', 'Quorum lost', 'quorate machine start cp1 cp3'],
  ['off', 'All machines are off', 'quorate machine start'],
  ['restoring', 'Survives no failure', 'quorate up'],
  ['external-etcd', 'Survives 1 more failure', undefined],
  ['external-balancer', 'Survives 1 more failure', undefined],
  ['single', 'Survives no failure', undefined],
  ['seven', 'Survives 2 more failures', 'quorate machine start cp4'],
];

describe('the page', () => {
  const open = useBrowser();

  it.each(VERDICTS)('shows the verdict for a cluster that is %s: %s', async (state, verdict, command) => {
    const { page, complaints } = await open(state, { viewport: { width: 360, height: 740 } });
    expect(await page.locator('h1').textContent()).toBe(verdict);
    expect(await page.title()).toContain(verdict);
    const commands = await page.locator('.hero .command code').allInnerTexts();
    expect(commands).toEqual(command === undefined ? [] : [command]);
    expect(await page.evaluate(() => document.documentElement.scrollWidth)).toBeLessThanOrEqual(360);
    expect(complaints).toEqual([]);
    await page.context().close();
  });

  it('shows what single failures do to workloads, next to the quorum', async () => {
    const { page, served } = await open('healthy');
    const line = page.locator('.hero .workloads');
    expect(await line.textContent()).toBe(
      'Workloads 2 of 10 single failures take something down: shop/db. For causes and fixes, run quorate assess.',
    );
    const assessment = { verdict: 'unknown', text: 'Unknown: the API is unreachable' } as const;
    served.source.tell({ type: 'picture', data: { ...served.source.current(), assessment } });
    await line.getByText('Unknown: the API is unreachable.').waitFor();
    await page.context().close();
  });

  it('shows what comes from a cluster as text, whatever is in it', async () => {
    const { page, complaints } = await open('hostile', { viewport: { width: 360, height: 740 } });
    await page.locator('.log').waitFor();
    await page.locator('.hero + section ~ section details summary').first().click();
    const text = await page.locator('body').textContent();
    for (const hostile of Object.values(HOSTILE)) expect(text).toContain(hostile);
    expect(await page.evaluate(() => 'hacked' in window)).toBe(false);
    expect(await page.locator('img, #app script, a[href^="javascript"]').count()).toBe(0);
    expect(await page.evaluate(() => document.documentElement.scrollWidth)).toBeLessThanOrEqual(360);
    expect(complaints).toEqual([]);
    await page.context().close();
  });

  it('follows the cluster, and tells screen readers of a lost quorum at once', async () => {
    const { page, served } = await open('healthy');
    const picture = served.source.current();
    const quorum = { ...picture.status.quorum, up: 1, survives: -1 };
    served.source.tell({ type: 'picture', data: { ...picture, status: { ...picture.status, quorum } } });
    await page.getByRole('heading', { level: 1, name: 'Quorum lost' }).waitFor();
    expect(await page.getByRole('alert').textContent()).toContain('Quorum lost. 1 of 3');
    await page.context().close();
  });

  it('says that a command was copied, to screen readers too', async () => {
    const { page } = await open('one-down', { permissions: ['clipboard-write', 'clipboard-read'] });
    await page.getByRole('button', { name: 'Copy: quorate machine start cp1' }).click();
    await page.getByRole('status').getByText('Copied').waitFor();
    expect(await page.evaluate(() => navigator.clipboard.readText())).toBe('quorate machine start cp1');
    await page.context().close();
  });

  it('starts a drill by keyboard alone, once the name of the cluster is typed', async () => {
    const { page, started } = await open('healthy', { mayStart: true });
    await page.getByRole('button', { name: 'Start: One API server is killed' }).focus();
    await page.keyboard.press('Enter');
    const dialog = page.getByRole('dialog', { name: 'One API server is killed' });
    await dialog.waitFor();
    await page.keyboard.type('dem');
    await page.keyboard.press('Enter');
    expect(started).toEqual([]);
    await page.keyboard.type('o');
    await page.keyboard.press('Enter');
    await dialog.waitFor({ state: 'detached' });
    expect(started).toEqual(['api-server-kill']);
    await page.context().close();
  });

  it('is small, and one style sheet and one script are all that it needs', async () => {
    const { page } = await open('healthy');
    await page.locator('#drills').waitFor();
    // The event stream counts once it has ended, and so not here: its first picture is about 10 KB.
    const { parts, paintMs } = await page.evaluate(() => {
      const entries = [...performance.getEntriesByType('navigation'), ...performance.getEntriesByType('resource')];
      return {
        parts: (entries as PerformanceResourceTiming[]).map(({ name, initiatorType, transferSize }) => ({
          path: new URL(name).pathname,
          kind: initiatorType,
          bytes: transferSize,
        })),
        paintMs: performance.getEntriesByName('first-contentful-paint')[0]?.startTime,
      };
    });
    const sum = parts.reduce((total, { bytes }) => total + bytes, 0);
    const sizes = parts.map(({ path, bytes }) => `${path} ${bytes}`).join(', ');
    process.stdout.write(`transferred ${sum} bytes: ${sizes}; first text after ${paintMs?.toFixed(0)} ms\n`);
    expect(sum).toBeLessThan(MAX_BYTES);
    const files = parts.filter(({ kind }) => ['link', 'css', 'script', 'img'].includes(kind)).map(({ path }) => path);
    expect(files.sort()).toEqual(['/app.css', '/app.js']);
    await page.context().close();
  });
});
