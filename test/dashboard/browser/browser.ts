// A real browser on a recorded state.
import { type Browser, type BrowserContextOptions, chromium, type Page } from 'playwright-core';
import { afterAll, beforeAll, inject } from 'vitest';
import { type Served, serveState } from '../../helpers/dashboard/serve.ts';
import { STATES, type StateName } from '../../helpers/dashboard/states.ts';
import { DEADLINE_MS } from '../../helpers/eventually.ts';

/** Debian's package puts it there. */
const CHROMIUM = process.env.QUORATE_CHROMIUM ?? '/usr/bin/chromium';

/** An open page, and the server behind it. */
export interface Opened {
  readonly page: Page;
  readonly served: Served;
  /** What the page complained about: errors, and what its policy refused. */
  readonly complaints: readonly string[];
  /** Drills that it has started. */
  readonly started: readonly string[];
}

/** What a test opens a state with; `mayStart`: drills can be started. */
export type OpenOptions = BrowserContextOptions & { readonly mayStart?: boolean };

/** One browser for the tests of a file. Each page has its own session. */
export function usePages(): (options?: BrowserContextOptions) => Promise<Page> {
  let browser: Browser;
  beforeAll(async () => {
    browser = await chromium.launch({ executablePath: CHROMIUM, args: ['--no-sandbox'], timeout: DEADLINE_MS });
  });
  afterAll(() => browser?.close());
  return async (options) => {
    const context = await browser.newContext({ viewport: { width: 1280, height: 900 }, ...options });
    context.setDefaultTimeout(DEADLINE_MS);
    return context.newPage();
  };
}

/** Each page has its own server. All are closed after the tests. */
export function useBrowser(): (state: StateName, options?: OpenOptions) => Promise<Opened> {
  const newPage = usePages();
  const servers: Served[] = [];
  afterAll(() => Promise.all(servers.map((served) => served.close())));
  return async (name, { mayStart = false, ...options } = {}) => {
    const started: string[] = [];
    const served = await serveState(
      await STATES[name](),
      inject('page'),
      mayStart ? (scenario) => started.push(scenario) : undefined,
    );
    servers.push(served);
    const page = await newPage(options);
    const complaints: string[] = [];
    page.on('pageerror', (error) => complaints.push(error.message));
    page.on('console', (message) => message.type() === 'error' && complaints.push(message.text()));
    await page.goto(served.url);
    await page.locator('#verdict').waitFor();
    return { page, served, complaints, started };
  };
}
