// The page as it is delivered, built once for all tests.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buildPage } from '../../../scripts/build-page.mjs';

declare module 'vitest' {
  export interface ProvidedContext {
    /** Directory of the built page. */
    page: string;
  }
}

interface Project {
  provide(key: 'page', value: string): void;
}

/** Builds the page into a directory that is gone afterwards. */
export async function setup({ provide }: Project): Promise<() => void> {
  const directory = mkdtempSync(join(tmpdir(), 'quorate-page-'));
  await buildPage(directory);
  provide('page', directory);
  return () => rmSync(directory, { recursive: true, force: true });
}
