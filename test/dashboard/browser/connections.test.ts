import { describe, expect, it } from 'vitest';
import { useBrowser } from './browser.ts';

describe('blocked connections', () => {
  const open = useBrowser();

  it('say who was blocked by which policy, on a phone too', async () => {
    const { page, complaints } = await open('cilium', { viewport: { width: 360, height: 740 } });
    await page.locator('#care').scrollIntoViewIfNeeded();
    const rows = page.locator('.blocked li');
    await rows.first().waitFor();
    expect(await rows.count()).toBe(4);
    expect(await rows.first().locator('p').allTextContents()).toEqual([
      expect.stringMatching(/^shop\/web .*shop\/payments 8443\/TCP$/),
      'Not allowed by shop/payments-from-api. Seen on w2.',
      expect.stringMatching(/^75 packets, \d+s ago$/),
    ]);
    expect(await page.getByText('The connections of cp3 are missing').count()).toBe(1);
    expect(await page.evaluate(() => document.documentElement.scrollWidth)).toBeLessThanOrEqual(360);
    expect(complaints).toEqual([]);
    await page.context().close();
  });

  it('are not requested until they are on screen, and only once without Cilium', async () => {
    const { page } = await open('healthy', { viewport: { width: 360, height: 740 } });
    const asked: string[] = [];
    page.on('request', (request) => asked.push(new URL(request.url()).pathname));
    await page.reload();
    await page.locator('#drills').waitFor();
    expect(asked).not.toContain('/api/connections');
    const answer = page.waitForResponse('**/api/connections');
    await page.locator('#curves').scrollIntoViewIfNeeded();
    await page.locator('#care').scrollIntoViewIfNeeded();
    expect(await (await answer).json()).toBeNull();
    expect(await page.locator('#blocked').count()).toBe(0);
    await page.context().close();
  });
});
