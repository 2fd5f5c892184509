import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { TestResult } from '../../../scripts/test/results.ts';
import { renderTable, resume, suiteResult } from '../../../scripts/test/resume.ts';
import { hasProgram } from '../../helpers/programs.ts';

type Outcome = TestResult['state'] | 'stopped';

describe.skipIf(!hasProgram('git'))('make test-all', () => {
  let root: string;
  const write = (name: string, text: string) => writeFileSync(join(root, name), text);
  const git = (...argv: string[]) =>
    execFileSync(
      'git',
      ['-c', 'user.name=t', '-c', 'user.email=t@example.com', '-c', 'commit.gpgSign=false', ...argv],
      { cwd: root },
    );

  /** Returns the suites that ran, and the table. */
  async function run(outcomes: Record<string, Outcome>, meanwhile = () => {}) {
    const ran: string[] = [];
    const rows = await resume(root, Object.keys(outcomes), async (suite) => {
      ran.push(suite);
      meanwhile();
      const outcome = outcomes[suite] ?? 'failed';
      const state = outcome === 'stopped' ? 'passed' : outcome;
      return suiteResult([{ suite, name: 'a test', state, durationMs: 0 }], 1500, outcome === 'stopped');
    });
    return { ran, table: renderTable(rows) };
  }

  beforeEach(() => {
    root = mkdtempSync(join(tmpdir(), 'quorate-resume-'));
    write('.gitignore', 'coverage/\n');
    write('source', 'one');
    git('init', '--quiet');
    git('add', '.');
    git('commit', '--quiet', '--message', 'first');
  });
  afterEach(() => rmSync(root, { recursive: true, force: true }));

  it('runs again what has failed, was skipped, was stopped or has not run', async () => {
    const first = await run({ a: 'passed', b: 'failed', c: 'skipped', d: 'stopped', e: 'passed' });
    expect(first.ran).toEqual(['a', 'b', 'c', 'd']);
    expect(first.table).toMatch(/^e +not run$/m);
    const second = await run({ a: 'failed', b: 'passed', c: 'passed', d: 'passed', e: 'failed' });
    expect(second.ran).toEqual(['b', 'c', 'd', 'e']);
    expect(second.table).toMatch(/^a +passed earlier +1 +0 +0 +1\.5 s$/m);
    expect(second.table).toMatch(/^e +failed +0 +1 /m);
  });

  it.each<[string, () => void]>([
    ['a commit', () => git('commit', '--quiet', '--allow-empty', '--message', 'second')],
    ['an edit', () => write('source', 'two')],
    ['an edit of an untracked file', () => write('untracked', 'two')],
  ])('starts over after %s', async (_what, change) => {
    write('untracked', 'one');
    await run({ a: 'passed' });
    expect((await run({ a: 'passed' })).ran).toEqual([]);
    change();
    expect((await run({ a: 'passed' })).ran).toEqual(['a']);
  });

  it('keeps no result of a suite during which a file changed', async () => {
    await run({ a: 'passed' }, () => write('source', 'two'));
    write('source', 'one');
    expect((await run({ a: 'passed' })).ran).toEqual(['a']);
  });

  it('keeps no result outside a clone', async () => {
    rmSync(join(root, '.git'), { recursive: true });
    await run({ a: 'passed' });
    expect((await run({ a: 'passed' })).ran).toEqual(['a']);
  });
});
