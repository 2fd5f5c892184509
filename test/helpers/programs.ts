// What this host has. A test that needs a missing program is skipped on a contributor's host, and fails in CI.
import { spawnSync } from 'node:child_process';

export function isInstalled(name: string): boolean {
  return spawnSync('sh', ['-c', 'command -v "$1"', 'sh', name]).status === 0;
}

/** Whether a test that needs this program can run. Throws in CI, where nobody would notice the skipped test. */
export function hasProgram(name: string): boolean {
  if (isInstalled(name)) return true;
  if (process.env.CI) throw new Error(`${name} is not installed. Run: sudo sh scripts/setup-host.sh check`);
  return false;
}
