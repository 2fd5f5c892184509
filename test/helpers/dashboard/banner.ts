// What an open page says at its top, in its title and in its icon.
import type { Page } from 'playwright-core';

export interface Banner {
  readonly tone: string;
  readonly headline: string;
  readonly title: string;
  readonly isIconGreen: boolean;
  readonly commands: readonly string[];
  /** The text about a run in progress. */
  readonly run: string;
  /** By name. */
  readonly workers: Readonly<Record<string, string>>;
}

export function bannerOf(page: Page): Promise<Banner> {
  return page.evaluate(() => {
    const all = (selector: string) => [...document.querySelectorAll(selector)];
    const texts = (selector: string) => all(selector).map(({ textContent }) => textContent ?? '');
    const tiles = all('.workers .tile').map((tile) => [
      tile.querySelector('b')?.textContent,
      tile.getAttribute('title'),
    ]);
    return {
      tone: document.querySelector('.hero')?.classList[1] ?? '',
      headline: texts('#verdict').join(),
      title: document.title,
      isIconGreen: document.querySelector('link[rel=icon]')?.getAttribute('href')?.includes('009e73') === true,
      commands: texts(':is(.hero, .issues) .command code'),
      run: texts('.hero .run > *').join('\n'),
      workers: Object.fromEntries(tiles),
    };
  });
}

/** Returns what lists each command that the page has advised since the last call, however briefly. */
export async function recordAdvice(page: Page): Promise<() => Promise<readonly string[]>> {
  const seen = await page.evaluateHandle(() => {
    const commands = new Set<string>();
    new MutationObserver(() => {
      for (const { textContent } of document.querySelectorAll(':is(.hero, .issues) .command code'))
        commands.add(textContent ?? '');
    }).observe(document.body, { subtree: true, childList: true, characterData: true });
    return commands;
  });
  return () =>
    seen.evaluate((commands) => {
      const all = [...commands];
      commands.clear();
      return all;
    });
}
