// The runner of `make test-full` and its record, in a real Git repository.
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { renderProof, unproven } from '../../../../scripts/test/proof.ts';
import { type Entry, RECORD_PATH, readRecord, writeRecord } from '../../../../scripts/test/record.ts';
import { choose, type Runner, runTests } from '../../../../scripts/test/recorded.ts';
import { readSources } from '../../../../scripts/test/sources.ts';
import { renderStatus, stateOf } from '../../../../scripts/test/status.ts';
import { type Test, testNamed } from '../../../../scripts/test/suites.ts';
import { hasProgram } from '../../../helpers/machines/programs.ts';

describe.skipIf(!hasProgram('git'))('a run', () => {
  const TESTS = ['change/etcd', 'change/endpoint', 'diagnosis/reports/split-brain', 'adopt/restore'].map(testNamed);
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
  const left = () => unproven(TESTS, readRecord(root), readSources(root));
  const proof = () => renderProof(TESTS, readRecord(root), readSources(root));
  const commit = (path: string) => {
    write(path, 'two');
    git('add', '.');
    git('commit', '--quiet', '--message', path);
  };

  /** Returns what happened. A test passes unless `outcomes` names it. */
  async function run(
    outcomes: Record<string, () => Entry['outcome'] | undefined> = {},
    only?: readonly Test[],
    more: Partial<Runner> = {},
  ) {
    const log: string[] = [];
    const runner = {
      run: async ({ name }: Test, handsOver: boolean) => {
        log.push(handsOver ? `${name}, handing over` : name);
        return (outcomes[name] ?? (() => 'passed' as const))();
      },
      removeCluster: async () => void log.push('down'),
      save: writeRecord.bind(undefined, root),
      isStopped: () => false,
      resultsOf: () => [],
      keepsClusters: false,
      ...more,
    };
    await runTests(root, only ?? left(), runner);
    return log;
  }

  beforeEach(() => {
    root = mkdtempSync(join(tmpdir(), 'quorate-recorded-'));
    for (const path of [RESTORE, RECOVERY, ...TESTS.map((test) => test.path)]) write(path, 'one');
    git('init', '--quiet');
    git('add', '.');
    git('commit', '--quiet', '--message', 'first');
  });
  afterEach(() => rmSync(root, { recursive: true, force: true }));

  it('goes on after a failure, on a new cluster', async () => {
    expect(await run({ 'change/endpoint': () => 'failed' })).toEqual([
      ...['down', 'change/etcd, handing over', 'change/endpoint, handing over'],
      ...['down', 'diagnosis/reports/split-brain', 'adopt/restore'],
    ]);
    expect(states()).toEqual(['passed', 'failed', 'passed', 'passed']);
    expect(chosen('failed')).toEqual(['change/endpoint']);
    expect(proof()).toContain('Not proven: no full pass of change/endpoint');
    expect(await run()).toEqual(['down', 'change/endpoint']);
    expect(proof()).toMatch(/change\/endpoint +passed .* attempt 2\n.*Proven: all 4/s);
  });

  it('resumes at the file where it stopped, after a commit of the manual, a rerun of another file, and in another clone', async () => {
    await run({ 'diagnosis/reports/split-brain': () => undefined });
    await run({}, [testNamed('change/etcd')]);
    commit('docs/page.md');
    commit('scripts/docs/page.ts');
    commit('README.md');
    const first = root;
    git('clone', '--quiet', '.', `${first}-clone`);
    root = `${first}-clone`;
    rmSync(first, { recursive: true });
    expect(await run()).toEqual(['down', 'diagnosis/reports/split-brain', 'adopt/restore']);
    expect(proof()).toContain('Proven: all 4');
  });

  it('starts over after a commit of any source, also one that no test covers', async () => {
    await run();
    commit('package.json');
    expect(left()).toEqual(TESTS);
    expect(proof()).toContain('the sources have changed since');
  });

  it('names several commits after a fix and a rerun', async () => {
    await run({ 'adopt/restore': () => 'failed' });
    commit(RESTORE);
    await run({}, choose(root, TESTS, ['failed']));
    expect(proof()).toContain('Not proven: all tests passed, but on 2 different commits');
  });

  it.each([RESTORE, 'src/new.ts'])('proves nothing with an uncommitted %s, even once that is gone', async (path) => {
    write(path, 'two');
    await run();
    expect(proof()).toContain(`Not proven: there are uncommitted changes in ${path}`);
    git('stash', '--quiet', '--include-untracked', '--', 'src');
    expect(proof()).toContain('not all results count');
  });

  const SKIPPED = { name: 'a case', state: 'skipped', durationMs: 0 } as const;
  it.each([{ keepsClusters: true }, { resultsOf: () => [SKIPPED] }])('proves nothing with %o', async (more) => {
    await run({}, TESTS, more);
    expect(left()).toEqual(TESTS);
  });

  it('keeps a result for each step that ran, also when steps are chosen or the run is stopped', async () => {
    const life = testNamed('life/life');
    const ran = (states: Record<string, Entry['outcome']>) => ({
      resultsOf: () =>
        Object.entries(states).map(([step, state]) => ({
          name: `${life.path}: ${step}: its title`,
          state,
          durationMs: 0,
        })),
    });
    const outcomes = () => Object.entries(readRecord(root).tests).map(([key, { outcome }]) => `${key} ${outcome}`);
    await run(
      { 'life/life': () => 'failed' },
      [life],
      ran({ reboot: 'passed', replace: 'failed', upgrade: 'skipped' }),
    );
    expect(outcomes()).toEqual(['life/life failed', 'life/life:reboot passed', 'life/life:replace failed']);
    await run({}, [life], { ...ran({ reboot: 'skipped', replace: 'passed' }), choosesSteps: true });
    expect(outcomes()).toEqual(['life/life failed', 'life/life:reboot passed', 'life/life:replace passed']);
    await run({ 'life/life': () => undefined }, [life], ran({ restore: 'passed', reboot: 'failed' }));
    expect(outcomes()).toEqual([
      ...['life/life failed', 'life/life:reboot failed'],
      ...['life/life:replace passed', 'life/life:restore passed'],
    ]);
  });

  it('keeps the result of a test that a signal has kept from starting', async () => {
    await run();
    expect(await run({}, TESTS, { isStopped: () => true })).toEqual(['down']);
    expect(left()).toEqual([]);
  });

  it('counts an interrupted test as an attempt', async () => {
    await run({ 'adopt/restore': () => undefined });
    expect(proof()).toMatch(/adopt\/restore +failed .* interrupted\n/);
    await run();
    expect(proof()).toMatch(/adopt\/restore +passed .* attempt 2\n/);
  });

  it('reads entries without a date or a tree, and compares their time with the goal', () => {
    const sources = readSources(root);
    const entry = { outcome: 'passed', commit: sources.commit, seconds: 2400, sources: '' };
    const tests = Object.fromEntries(TESTS.map(({ name }) => [name, entry]));
    write(RECORD_PATH, JSON.stringify({ next: 'change/etcd', tests }));
    expect(proof()).toContain('Total: 160 min, 10 min over the goal of 150 min.\nNot proven');
    expect(sources.dateOf(sources.commit)).toMatch(/^\d{4}-/);
    expect(sources.dateOf('unknown')).toBeUndefined();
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
    expect(chosen('outdated')).toEqual(['change/etcd', 'diagnosis/reports/split-brain', 'adopt/restore']);
  });

  it('does not count a test during which its sources changed', async () => {
    const editing = () => {
      write(RESTORE, 'two');
      return 'passed' as const;
    };
    await run({ 'adopt/restore': editing });
    write(RESTORE, 'one');
    expect(left()).toEqual([testNamed('adopt/restore')]);
    expect(chosen('outdated')).toEqual(['adopt/restore']);
  });

  it('chooses by suite and test, and refuses other words', () => {
    expect(chosen('adopt', 'change', 'change/etcd')).toEqual(['change/etcd', 'change/endpoint', 'adopt/restore']);
    expect(chosen('diagnosis/reports')).toEqual(['diagnosis/reports/split-brain']);
    expect(() => chosen('chnage')).toThrow(/chnage .* outdated/);
    expect(chosen('all')).toHaveLength(TESTS.length);
  });

  it('keeps a damaged record as it is', async () => {
    write(RECORD_PATH, '<<<<<<< HEAD');
    await expect(run()).rejects.toThrow(`git checkout HEAD -- ${RECORD_PATH}`);
    expect(readFileSync(join(root, RECORD_PATH), 'utf8')).toBe('<<<<<<< HEAD');
  });
});
