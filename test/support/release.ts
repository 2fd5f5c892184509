// A released version of quorate, from this repository's history.
import { mkdtemp } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { mustRun, ROOT } from './cli.ts';

export const LAST_RELEASE = 'ee2e47490a3d1ff96d6570ec8cd237ea17360a11';

/** Returns the directory, which the caller removes. */
export async function checkOutRelease(commit: string): Promise<string> {
  const checkout = await mkdtemp(join(tmpdir(), 'quorate-release-'));
  await execa('git', ['archive', commit], { cwd: ROOT, buffer: { stdout: false } }).pipe('tar', ['-xC', checkout]);
  await execa('npm', ['ci', '--ignore-scripts', '--no-audit', '--no-fund'], { cwd: checkout });
  return checkout;
}

/** Returns the standard output. Fails with all output unless the command exits with 0. */
export async function runRelease(checkout: string, args: readonly string[]): Promise<string> {
  return (await mustRun(args, { launcher: join(checkout, 'quorate') })).stdout;
}
