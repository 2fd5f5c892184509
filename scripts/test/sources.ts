// The working tree as tests cover it.
import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { COVERS, covers, folderOf } from './covers.ts';
import { RECORD_PATH, UNKNOWN_COMMIT } from './record.ts';
import type { Test } from './suites.ts';

export interface Sources {
  readonly commit: string;
  /** A digest of the commit without the record and the manual. Undefined unless the working tree has just that. */
  readonly tree: string | undefined;
  /** The sources that differ from the commit. */
  readonly uncommitted: readonly string[];
  /** Undefined if this clone lacks the commit. */
  dateOf(commit: string): string | undefined;
  digestFor(test: Test): string;
  /** The covered folders that differ from `commit`. Empty if this clone lacks that commit. */
  changedSince(commit: string, test: Test): readonly string[];
}

const digest = (content: Buffer | string) => createHash('sha256').update(content).digest('hex');

const MANUAL = /^(docs|site|scripts\/docs)\/|^(deploy\/.*|[^/]*)\.md$/;
const isSource = (path: string): boolean => path !== RECORD_PATH && !MANUAL.test(path);

/** Undefined if git fails, as it does outside a clone. */
function git(root: string, ...argv: readonly string[]): readonly string[] | undefined {
  const { status, stdout } = spawnSync('git', argv, { cwd: root, encoding: 'utf8', maxBuffer: 2 ** 26 });
  return status === 0 ? stdout.split(/[\0\n]/).filter(Boolean) : undefined;
}

/** Each file is read at most once. */
export function readSources(root: string): Sources {
  const tops = [...new Set(['test', ...Object.keys(COVERS).map((folder) => folder.replace(/\/.*/, ''))])];
  const below = (top: string) => readdirSync(join(root, top), { recursive: true }).map((path) => `${top}/${path}`);
  const untracked = git(root, 'ls-files', '-z', '--others', '--exclude-standard') ?? [];
  const listed = git(root, 'ls-files', '-z') ?? tops.flatMap(below);
  const isFile = (path: string) => statSync(join(root, path), { throwIfNoEntry: false })?.isFile() === true;
  const paths = [...new Set([...listed, ...untracked])].filter(isFile).sort();
  const lineOf = remembered((path) => `${digest(readFileSync(join(root, path)))} ${path}\n`);
  const differing = remembered((commit) => {
    const changed = git(root, 'diff', '-z', '--name-only', '--no-renames', '--end-of-options', commit, '--');
    return changed === undefined ? [] : [...changed, ...untracked];
  });
  return {
    commit: git(root, 'rev-parse', '--short=8', 'HEAD')?.[0] ?? UNKNOWN_COMMIT,
    ...readTree(root),
    dateOf: remembered((commit) => git(root, 'log', '-1', '--format=%cI', '--end-of-options', commit, '--')?.[0]),
    digestFor: (test) =>
      digest(
        paths
          .filter((path) => covers(test, path))
          .map(lineOf)
          .join(''),
      ).slice(0, 10),
    changedSince: (commit, test) => {
      const covered = differing(commit).filter((path) => covers(test, path));
      return [...new Set(covered.map((path) => folderOf(path) ?? path))];
    },
  };
}

function readTree(root: string): Pick<Sources, 'tree' | 'uncommitted'> {
  const status = git(root, 'status', '--porcelain', '-z', '--no-renames', '--untracked-files=all');
  const files = git(root, 'ls-tree', '-r', '-z', 'HEAD');
  if (status === undefined || files === undefined) return { tree: undefined, uncommitted: [] };
  const uncommitted = status.map((line) => line.slice('XY '.length)).filter(isSource);
  const sources = files.filter((line) => isSource(line.slice(line.indexOf('\t') + 1)));
  return { tree: uncommitted.length === 0 ? digest(sources.join('\n')).slice(0, 10) : undefined, uncommitted };
}

function remembered<T>(compute: (key: string) => T): (key: string) => T {
  const values = new Map<string, T>();
  return (key) => values.getOrInsertComputed(key, compute);
}
