import { randomUUID } from 'node:crypto';
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, beforeEach, vi } from 'vitest';

/** A directory that is empty before each test. These variables point to it, and all stubbed ones end with the test. */
export function useDirectory(...variables: readonly string[]): string {
  const path = join(tmpdir(), `quorate-${randomUUID().slice(0, 8)}`);
  beforeEach(() => {
    mkdirSync(path, { mode: 0o700 });
    for (const name of variables) vi.stubEnv(name, path);
  });
  afterEach(() => {
    vi.unstubAllEnvs();
    rmSync(path, { recursive: true, force: true });
  });
  return path;
}

/** A directory for all tests of a file. */
export function useFileDirectory(): string {
  const path = mkdtempSync(join(tmpdir(), 'quorate-'));
  afterAll(() => rmSync(path, { recursive: true, force: true }));
  return path;
}
