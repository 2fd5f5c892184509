// The pictures in docs/images (make screenshots). Without QUORATE_SCREENSHOTS they go to coverage/, and only their
// making is tested.
import { mkdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import type { Page } from 'playwright-core';
import { describe, expect, it } from 'vitest';
import { renderAssessmentHtml } from '../../../src/assess/report/page.tsx';
import { renderDrillHtml } from '../../../src/drills/report/html/page.tsx';
import { shopAssessment } from '../../helpers/assess/shop.ts';
import type { StateName } from '../../helpers/dashboard/states.ts';
import { greenReport } from '../../unit/drills/report/scenarios.ts';
import { useBrowser } from './browser.ts';

const DIRECTORY = process.env.QUORATE_SCREENSHOTS ?? 'coverage/screenshots';
/** Every clone contains them. */
const MAX_BYTES = 200_000;

describe('screenshots', () => {
  const open = useBrowser();

  describe.each(['light', 'dark'] as const)('%s', (colorScheme) => {
    const options = { colorScheme, reducedMotion: 'reduce' } as const;

    async function save(page: Page, name: string): Promise<void> {
      mkdirSync(DIRECTORY, { recursive: true });
      const path = join(DIRECTORY, `${name}${colorScheme === 'dark' ? '-dark' : ''}.png`);
      await page.screenshot({ path });
      expect(statSync(path).size).toBeLessThan(MAX_BYTES);
      await page.context().close();
    }

    it.each<StateName>(['healthy', 'one-down', 'quorum-lost', 'large'])('dashboard-%s', async (state) => {
      const { page } = await open(state, options);
      await page.locator('#drills').waitFor();
      await save(page, `dashboard-${state}`);
    });

    it('assessment', async () => {
      const page = await (await open('healthy', options)).page.context().newPage();
      await page.setContent(renderAssessmentHtml(shopAssessment()));
      await page.getByText('stops if one node or zone fails').waitFor();
      await save(page, 'assessment');
    });

    it('drill-report', async () => {
      const page = await (await open('healthy', options)).page.context().newPage();
      await page.setContent(renderDrillHtml(greenReport()));
      await page.getByText('The drill passed').waitFor();
      expect(await page.evaluate('document.styleSheets[0].cssRules.length')).toBeGreaterThan(0);
      await save(page, 'drill-report');
    });
  });
});
