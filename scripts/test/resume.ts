// `make test-all` keeps the result of each suite for the commit, so that a later run continues where this one ended.
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { formatTime, type TestResult } from './results.ts';

export interface SuiteResult {
  /** `skipped`: none of its tests ran. */
  readonly state: 'passed' | 'failed' | 'skipped' | 'stopped';
  readonly passed: number;
  readonly failed: number;
  readonly skipped: number;
  readonly durationMs: number;
}

export interface SuiteRow {
  readonly suite: string;
  /** Absent if the suite has not run. */
  readonly result: SuiteResult | undefined;
  readonly isEarlier: boolean;
}

export function suiteResult(tests: readonly TestResult[], durationMs: number, isStopped: boolean): SuiteResult {
  const count = (wanted: TestResult['state']) => tests.filter(({ state }) => state === wanted).length;
  const counts = { passed: count('passed'), failed: count('failed'), skipped: count('skipped'), durationMs };
  if (isStopped) return { state: 'stopped', ...counts };
  if (counts.failed > 0) return { state: 'failed', ...counts };
  return { state: counts.passed > 0 ? 'passed' : 'skipped', ...counts };
}

/** The commit, and a digest of uncommitted changes if there are any. Undefined outside a git clone. */
export function revisionOf(root: string): string | undefined {
  if (!existsSync(join(root, '.git'))) return undefined;
  const git = (argv: readonly string[], input = '') =>
    execFileSync('git', argv, { cwd: root, input, encoding: 'utf8', maxBuffer: 2 ** 30 });
  const commit = git(['rev-parse', '--short=12', 'HEAD']).trim();
  const untracked = git(['ls-files', '--others', '--exclude-standard']);
  const files = untracked.replace(/^.*\/\n/gm, '');
  const changes = git(['diff', '--binary', 'HEAD']) + untracked + git(['hash-object', '--stdin-paths'], files);
  return changes === '' ? commit : `${commit}+${createHash('sha256').update(changes).digest('hex').slice(0, 8)}`;
}

/** Runs the suites that have not passed with this revision, until one is stopped. */
export async function resume(
  root: string,
  suites: readonly string[],
  run: (suite: string) => Promise<SuiteResult>,
): Promise<readonly SuiteRow[]> {
  const revision = revisionOf(root);
  const directory = join(root, 'coverage/suites', revision ?? 'none');
  const rows: SuiteRow[] = [];
  for (const suite of suites) {
    const path = join(directory, `${suite}.json`);
    const earlier = existsSync(path) ? (JSON.parse(readFileSync(path, 'utf8')) as SuiteResult) : undefined;
    if (
      earlier?.state === 'passed' ||
      rows.some(({ result, isEarlier }) => !isEarlier && result?.state === 'stopped')
    ) {
      rows.push({ suite, result: earlier, isEarlier: earlier !== undefined });
      continue;
    }
    const isSame = () => revision !== undefined && revisionOf(root) === revision;
    const wasSame = isSame();
    const result = await run(suite);
    rows.push({ suite, result, isEarlier: false });
    // With files that changed meanwhile, the result says nothing about this revision.
    if (!wasSame || !isSame()) continue;
    mkdirSync(directory, { recursive: true });
    writeFileSync(`${path}.new`, JSON.stringify(result));
    renameSync(`${path}.new`, path);
  }
  return rows;
}

export function renderTable(rows: readonly SuiteRow[]): string {
  const cells = rows.map(({ suite, result, isEarlier }) => {
    if (result === undefined) return [suite, 'not run'];
    const { state, passed, failed, skipped, durationMs } = result;
    return [
      suite,
      isEarlier ? `${state} earlier` : state,
      `${passed}`,
      `${failed}`,
      `${skipped}`,
      formatTime(durationMs),
    ];
  });
  const lines = [['SUITE', 'RESULT', 'PASSED', 'FAILED', 'SKIPPED', 'TIME'], ...cells];
  const width = (column: number) => Math.max(...lines.map((line) => line[column]?.length ?? 0));
  return lines
    .map((line) =>
      line
        .map((cell, column) => cell.padEnd(width(column)))
        .join('  ')
        .trimEnd(),
    )
    .join('\n');
}
