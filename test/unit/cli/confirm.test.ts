// --yes skips the question, never the warning.
import { readdirSync, readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import type { ConfirmationPrompt } from '../../../src/cli/confirm.ts';
import type { GlobalOptions } from '../../../src/cli/options/global-options.ts';
import { openSession } from '../../../src/cli/session.ts';
import { clusterFile } from '../../support/clusters.ts';
import { cli, fakeIo } from './harness.ts';

const RISK = 'etcd would lose its quorum';
const BRIEFINGS: readonly ConfirmationPrompt[] = [
  { warnings: [RISK] },
  { warnings: [RISK], details: () => `the plan: ${RISK}` },
];

async function confirmed(briefing: ConfirmationPrompt, options: Partial<GlobalOptions>) {
  const { io, stderr } = fakeIo({ isTTY: true, stdin: 'y\n' });
  const all = { output: 'plain', yes: false, debug: false, color: false, ...options } as GlobalOptions;
  const { session, close, warnings } = openSession(io, all, false);
  await session.confirm('Continue?', briefing).finally(close);
  return { shown: stderr(), warnings: warnings() };
}

describe.each(BRIEFINGS)('a warning in %o', (briefing) => {
  it.each([false, true])('is shown once, with --yes: %s', async (yes) => {
    const { shown } = await confirmed(briefing, { yes });
    expect(shown.split(RISK)).toHaveLength(2);
    expect(shown.includes('Continue? [y/N]')).toBe(!yes);
  });

  it('is kept for the document of -o json, and standard error stays empty', async () => {
    expect(await confirmed(briefing, { yes: true, output: 'json' })).toEqual({ shown: '', warnings: [RISK] });
  });
});

it('no command decides by --yes what it shows', () => {
  const files = readdirSync('src/cli', { recursive: true, encoding: 'utf8' }).filter((name) => name.endsWith('.ts'));
  const readers = files.filter((name) => readFileSync(`src/cli/${name}`, 'utf8').includes('session.options.yes'));
  expect(readers).toEqual([]);
});

it('the document of -o json has the warnings', async () => {
  const { stdout, stderr } = await cli(['render', 'rke2', '-f', clusterFile('operations'), '-o', 'json']);
  expect(JSON.parse(stdout).warningEvents).toContainEqual(expect.stringContaining('storage is not in these files'));
  expect(stderr).toBe('');
});
