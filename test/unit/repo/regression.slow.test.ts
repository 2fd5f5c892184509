// The runner of `make test-full` and its record, in a real Git repository.
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { type Entry, RECORD_PATH, readRecord, writeRecord } from '../../../scripts/test/record.ts';
import { choose, remaining, runTests } from '../../../scripts/test/regression.ts';
import { readSources } from '../../../scripts/test/sources.ts';
import { renderParts, renderStatus, stateOf } from '../../../scripts/test/status.ts';
import { allTests, type Test } from '../../../scripts/test/suites.ts';
import { hasProgram } from '../../helpers/programs.ts';
import { ROOT } from './sources.ts';

const ALL = allTests(ROOT);
const testNamed = (wanted: string) => ALL.find(({ name }) => name === wanted) ?? expect.fail(wanted);

describe.skipIf(!hasProgram('git'))('a run', () => {
  const TESTS = ['change/etcd', 'change/endpoint', 'reports/split-brain', 'adopt/restore'].map(testNamed);
  const [RESTORE, RECOVERY] = ['src/backup/restore-kubeadm/a.ts', 'src/change/recovery/a.ts'];
  let root: string;
  const git = (...argv: string[]) =>
    execFileSync(
      'git',
      ['-c', 'user.name=t', '-c', 'user.email=t@example.com', '-c', 'commit.gpgSign=false', ...argv],
      {
        cwd: root,
      },
    );
  const write = (path: string, text: string) => {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), text);
  };
  const states = () => TESTS.map((test) => stateOf(test, readRecord(root), readSources(root)));
  const chosen = (...words: string[]) => choose(root, TESTS, words).map(({ name }) => name);

  /** Returns what happened. A test passes unless `outcomes` names it. */
  async function run(outcomes: Record<string, () => Entry['outcome'] | undefined> = {}, only?: readonly Test[]) {
    const log: string[] = [];
    const runner = {
      run: async ({ name }: Test, handsOver: boolean) => {
        log.push(handsOver ? `${name}, handing over` : name);
        return (outcomes[name] ?? (() => 'passed' as const))();
      },
      removeCluster: async () => void log.push('down'),
      save: writeRecord.bind(undefined, root),
    };
    await runTests(root, only ?? remaining(root, TESTS), runner, only === undefined);
    return log;
  }

  beforeEach(() => {
    root = mkdtempSync(join(tmpdir(), 'quorate-regression-'));
    for (const path of [RESTORE, RECOVERY, ...TESTS.map((test) => test.path)]) write(path, 'one');
    git('init', '--quiet');
    git('add', '.');
    git('commit', '--quiet', '--message', 'first');
  });
  afterEach(() => rmSync(root, { recursive: true, force: true }));

  it('goes on after a failure, on a new cluster', async () => {
    expect(await run({ 'change/endpoint': () => 'failed' })).toEqual([
      ...['down', 'change/etcd, handing over', 'change/endpoint, handing over'],
      ...['down', 'reports/split-brain', 'adopt/restore'],
    ]);
    expect([states(), readRecord(root).next]).toEqual([['passed', 'failed', 'passed', 'passed'], undefined]);
    expect(chosen('failed')).toEqual(['change/endpoint']);
    expect(renderParts(TESTS, readRecord(root))).toMatch(/access +1 of 2 .* change\/endpoint\n.*total +3 of 4/s);
  });

  it('resumes at the file where it stopped, after an edit, a rerun of another file, and in another clone', async () => {
    await run({ 'reports/split-brain': () => undefined });
    await run({}, [testNamed('change/etcd')]);
    write(RECOVERY, 'two');
    git('add', '.');
    git('commit', '--quiet', '--message', 'second');
    const first = root;
    git('clone', '--quiet', '.', `${first}-clone`);
    root = `${first}-clone`;
    rmSync(first, { recursive: true });
    expect(await run()).toEqual(['down', 'reports/split-brain', 'adopt/restore']);
    expect(remaining(root, TESTS)).toEqual(TESTS);
  });

  it.each<[string, () => void]>([
    ['edited', () => write(RESTORE, 'two')],
    ['added', () => write(RESTORE.replace('a.ts', 'b.ts'), 'one')],
    ['deleted', () => rmSync(join(root, RESTORE))],
  ])('is outdated only where a covered file was %s', async (_what, change) => {
    expect(states()).toEqual(TESTS.map(() => 'never ran'));
    await run();
    change();
    expect(states()).toEqual(['passed', 'passed', 'passed', 'outdated']);
    expect(chosen('outdated')).toEqual(['adopt/restore']);
    const status = renderStatus(TESTS, readRecord(root), readSources(root));
    expect(status).toMatch(/adopt\/restore +outdated .* src\/backup\/restore-kubeadm\n/);
  });

  it('counts for what was tested, whatever was committed', async () => {
    write(RECOVERY, 'two');
    await run();
    git('commit', '--quiet', '--all', '--amend', '--message', 'rewritten');
    expect(chosen('outdated')).toEqual([]);
    write(RECOVERY, 'one');
    write('test/change/etcd.test.ts', 'two');
    expect(chosen('outdated')).toEqual(['change/etcd', 'reports/split-brain', 'adopt/restore']);
  });

  it('does not count a test during which its sources changed', async () => {
    const editing = () => {
      write(RESTORE, 'two');
      return 'passed' as const;
    };
    await run({ 'adopt/restore': editing });
    write(RESTORE, 'one');
    expect(chosen('outdated')).toEqual(['adopt/restore']);
  });

  it('chooses by part, suite and test, and refuses other words', () => {
    expect(chosen('recovery', 'change', 'change/etcd')).toEqual(['change/etcd', 'change/endpoint', 'adopt/restore']);
    expect(() => chosen('chnage')).toThrow(/chnage .* access/);
  });

  it('keeps a damaged record as it is', async () => {
    write(RECORD_PATH, '<<<<<<< HEAD');
    await expect(run()).rejects.toThrow(`git checkout HEAD -- ${RECORD_PATH}`);
    expect(readFileSync(join(root, RECORD_PATH), 'utf8')).toBe('<<<<<<< HEAD');
  });
});
