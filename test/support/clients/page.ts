// `quorate dashboard` as a user has it: the command, its address, a real browser.
import { type Browser, chromium, type Page } from 'playwright-core';
import { start } from '../cli.ts';
import { DEADLINE_MS, until } from '../wait.ts';

/** A page that shows the cluster. */
export interface ClusterPage {
  readonly page: Page;
  /** Sends it to the command. */
  signal(name: NodeJS.Signals): void;
  /** Ends browser and command. */
  close(): Promise<void>;
}

/** Starts the command and opens the address that it prints. */
export async function openPage(file: string): Promise<ClusterPage> {
  const command = start(['dashboard', '--port', '0', '-o', 'json', '-f', file]);
  let output = '';
  command.stdout.on('data', (chunk: Buffer) => {
    output += chunk.toString();
  });
  let browser: Browser | undefined;
  const close = async () => {
    await browser?.close();
    command.kill('SIGINT');
    await command;
  };
  try {
    const url = await until('the dashboard prints its address', async () => /"url":"([^"]+)"/.exec(output)?.[1]);
    browser = await chromium.launch({ executablePath: '/usr/bin/chromium', args: ['--no-sandbox'] });
    const page = await browser.newPage();
    page.setDefaultTimeout(DEADLINE_MS);
    await page.goto(url);
    await page.locator('#verdict').waitFor();
    return { page, close, signal: (name) => void command.kill(name) };
  } catch (error) {
    await close();
    throw error;
  }
}
