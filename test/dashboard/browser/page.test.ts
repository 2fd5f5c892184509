import { describe, expect, it } from 'vitest';
import { HOSTILE, type StateName } from '../../helpers/dashboard/states.ts';
import { eventually } from '../../helpers/eventually.ts';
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
  ['seven', 'Survives 2 more failures, but 2 machines are down', 'quorate machine start cp4'],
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
    expect(await line.textContent()).toMatch(
      /^Workloads 2 of 10 single failures take something down: shop.db. For .*, run quorate assess. Assessed \d+[sm] ago.$/,
    );
    const assessment = { verdict: 'unknown', text: 'Unknown: the API is unreachable' } as const;
    served.source.tell({ type: 'picture', data: { ...served.source.current(), assessment } });
    await line.getByText('Unknown: the API is unreachable.').waitFor();
    await page.context().close();
  });

  it('is not green while a workload is down, and lists crowded replicas and the backup key', async () => {
    const { page, served } = await open('healthy');
    const assessment = { verdict: 'at-risk', text: 'Down now: shop/db', isDown: true, crowded: ['shop/web'] } as const;
    const backupKey = { path: 'key', export: 'quorate backup key export FILE', confirm: '' };
    served.source.tell({ type: 'picture', data: { ...served.source.current(), assessment, backupKey } });
    await page.locator('.hero.warning h1', { hasText: 'but a workload is down' }).waitFor();
    expect(await page.locator('.issues code').allTextContents()).toEqual(['quorate up --rebalance', backupKey.export]);
    await page.context().close();
  });

  it('is grey with the age of the last inspection if the server cannot renew it', async () => {
    const { page, served } = await open('healthy');
    const data = { ...served.source.current(), outdated: 'cp1 belongs to another cluster', inspectedAgoMs: 7_200_000 };
    served.source.tell({ type: 'picture', data });
    await page.locator('.hero.unknown h1', { hasText: 'Unknown: last seen 2h' }).waitFor();
    await page.context().close();
  });

  it('keeps following the activity after the window has narrowed', async () => {
    const { page, served } = await open('restoring');
    let t = Date.now();
    const log = (text: string) =>
      served.source.tell({ type: 'activity', data: { t: ++t, run: 'up', text, level: 'info' } });
    const view = () =>
      page.locator('.log').evaluate(({ scrollTop, clientHeight, scrollHeight, lastChild }) => ({
        isAtEnd: scrollTop + clientHeight > scrollHeight - 20,
        last: lastChild?.textContent,
      }));
    const untilAtEnd = (text: string) =>
      eventually(async () => expect(await view()).toEqual({ isAtEnd: true, last: expect.stringMatching(`${text}$`) }));
    for (let line = 1; line <= 40; line++) log(`${'a line that wraps in a narrow window, '.repeat(3)}${line}`);
    await untilAtEnd('40');
    await page.setViewportSize({ width: 360, height: 740 });
    await untilAtEnd('40');
    log('after the resize');
    await untilAtEnd('after the resize');
    await page.context().close();
  });

  it('counts the time of a running run', async () => {
    const { page, served } = await open('healthy');
    await page.locator('#runs').waitFor();
    const run = {
      id: 'x',
      verb: 'up',
      cluster: 'demo',
      durationMs: 0,
      outcome: 'running',
      steps: 0,
      path: '',
    } as const;
    // A page that reconnects loads the recorded runs again.
    await eventually(async () => {
      served.source.tell({ type: 'runs', data: [{ ...run, startedMs: Date.now() - 9_000_000 }] });
      expect((await page.locator('.rows .fact').allTextContents())[0]).toMatch(/^for 2h/);
    });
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
