// What this host has. A test that needs a missing program is skipped on a contributor's host, and fails in CI.
import { existsSync, statSync } from 'node:fs';
import { delimiter, resolve } from 'node:path';

/** Searches PATH without a shell: each fork of a large test process takes tens of milliseconds. */
export function findProgram(name: string): string | undefined {
  const candidates = (process.env.PATH ?? '').split(delimiter).map((directory) => resolve(directory, name));
  return candidates.find(isExecutable);
}

function isExecutable(path: string): boolean {
  return existsSync(path) && statSync(path).isFile() && (statSync(path).mode & 0o111) !== 0;
}

export function isInstalled(name: string): boolean {
  return findProgram(name) !== undefined;
}

/** Whether a test that needs this program can run. Throws in CI, where nobody would notice the skipped test. */
export function hasProgram(name: string): boolean {
  if (isInstalled(name)) return true;
  if (process.env.CI) throw new Error(`${name} is not installed. Run: sudo sh scripts/setup-host.sh check`);
  return false;
}
