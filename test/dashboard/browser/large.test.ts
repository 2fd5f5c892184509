// The dashboard's page with 500 machines.
import type { Page } from 'playwright-core';
import { describe, expect, it } from 'vitest';
import type { ClusterState } from '../../../src/dashboard/monitor/picture.ts';
import { useBrowser } from './browser.ts';

const UPDATES = 20;

/** Worker `w(index * 7 + 1)` is down, and the one before is back. */
function changed(picture: ClusterState, index: number): ClusterState {
  const machines = picture.status.machines.map((machine) =>
    machine.name === `w${index * 7 + 1}` ? { ...machine, node: 'NotReady' as const } : machine,
  );
  return { ...picture, takenAtMs: picture.takenAtMs + index * 500, status: { ...picture.status, machines } };
}

/** CPU time that the page's scripts have taken so far, milliseconds. */
async function scriptTimeOf(page: Page): Promise<() => Promise<number>> {
  const session = await page.context().newCDPSession(page);
  await session.send('Performance.enable', { timeDomain: 'threadTicks' });
  return async () => {
    const { metrics } = await session.send('Performance.getMetrics');
    return 1_000 * (metrics.find(({ name }) => name === 'ScriptDuration')?.value ?? Number.NaN);
  };
}

describe('the page of 500 machines', () => {
  const open = useBrowser();

  it('draws only what has changed', async () => {
    const { page, served } = await open('large');
    const picture = served.source.current();
    const elements = await page.locator('*').count();
    const scriptMs = await scriptTimeOf(page);
    const before = await scriptMs();
    await page.evaluate(() => {
      const changes: Node[] = [];
      Object.assign(window, { changes });
      const observer = new MutationObserver((records) => changes.push(...records.map(({ target }) => target)));
      observer.observe(document.body, { subtree: true, childList: true, attributes: true, characterData: true });
    });
    for (let index = 0; index < UPDATES; index += 1) {
      served.source.tell({ type: 'picture', data: changed(picture, index) });
      await page
        .locator('.tiles .tile b')
        .getByText(`w${index * 7 + 1}`, { exact: true })
        .waitFor();
    }
    const changes = await page.evaluate(() => (window as unknown as { changes: Node[] }).changes.length);
    const ms = ((await scriptMs()) - before) / UPDATES;
    process.stdout.write(
      `${changes} changes of ${elements} elements in ${UPDATES} updates, ${ms.toFixed(1)} ms of script each\n`,
    );
    expect(changes / UPDATES).toBeLessThan(elements / 20);
  });

  it('finds a worker by its name, and those that are not ready', async () => {
    const { page } = await open('large');
    await page.getByRole('button', { name: 'Not ready' }).click();
    expect(await page.locator('.tiles .tile b').allInnerTexts()).toEqual(['w17', 'w230', 'w231', 'w232']);
    await page.getByRole('button', { name: 'All', exact: true }).click();
    await page.getByRole('searchbox', { name: 'Name or zone' }).fill('w400');
    expect(await page.locator('.tiles .tile b').allInnerTexts()).toEqual(['w400']);
  });
});
