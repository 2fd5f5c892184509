// What a restore does with a member's data directory, for both kinds of cluster. etcdutl is a stand-in.

import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import readDatabase from '../../../src/change/recovery/rewind/read-database.sh';
import restoreMember from '../../../src/change/recovery/rewind/restore-member.sh';
import { renderScript } from '../../../src/node/scripts/script.ts';

let dir: string;
let data: string;

/** A database is a file with its revision. */
const ETCDUTL = `#!/bin/sh
[ "$2" != status ] || exec sed 's/.*/{"revision":&}/' "$3"
mkdir -p "$5/member/snap"; cp "$3" "$5/member/snap/db"`;

beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'quorate-member-'));
  data = join(dir, 'data of etcd');
  mkdirSync(join(data, 'member/snap'), { recursive: true });
  writeFileSync(join(data, 'member/snap/db'), '70\n');
  writeFileSync(join(dir, 'etcdutl'), ETCDUTL, { mode: 0o755 });
});
afterEach(() => rmSync(dir, { recursive: true, force: true }));

function run(script: string, args: readonly string[], more: object = {}) {
  const paths = { RESTORED_PATH: join(dir, 'restored.json'), SNAPSHOT_PATH: join(dir, 'work/snapshot.db') };
  const env = { PATH: `${dir}:${process.env.PATH}`, ...more };
  return spawnSync('sh', ['-c', renderScript(script, paths), 'run', ...args], { encoding: 'utf8', env });
}

const setAside = () => run('set -u\n. lib/set-data-aside.sh\nprint_restored_revision\nset_data_aside "$1"\n', [data]);

function restore() {
  mkdirSync(join(dir, 'work'));
  writeFileSync(join(dir, 'work/snapshot.db'), '1000\n');
  return run(restoreMember, ['{"revision":1000}', data]);
}

const kept = () =>
  readdirSync(data)
    .filter((name) => name.startsWith('before-restore-'))
    .map((name) => readFileSync(join(data, name, 'member/snap/db'), 'utf8'))
    .sort();

it('is never overwritten, and only a restored copy without writes is deleted', () => {
  expect(restore()).toMatchObject({ status: 1, stderr: `${data} already contains data\n` });
  expect(setAside()).toMatchObject({ status: 0, stdout: 'revision 70\n' });
  expect(restore().status).toBe(0);
  expect(setAside()).toMatchObject({ status: 0, stdout: 'restored 1000\n' });
  expect(kept()).toEqual(['70\n']);
  expect(restore().status).toBe(0);
  writeFileSync(join(data, 'member/snap/db'), '1001\n');
  expect(setAside().stdout).toBe('restored 1000\nrevision 1001\n');
  expect(kept()).toEqual(['1001\n', '70\n']);
  expect(readdirSync(dir)).not.toContain('work');
});

const replace = (database: string) => run(restoreMember, ['{"revision":90}', data], { DATABASE: database });

it('is replaced in a recovery only once the new data is complete, and is kept', () => {
  expect(replace(join(dir, 'missing')).status).toBe(1);
  expect([readdirSync(data), run(readDatabase, [data]).stdout]).toEqual([['member'], '{"revision":70}\n']);
  writeFileSync(join(dir, 'newest'), '90\n');
  expect(replace(join(dir, 'newest'))).toMatchObject({ status: 0, stderr: '' });
  expect([kept(), run(readDatabase, [data]).stdout]).toEqual([['70\n'], '{"revision":90}\n']);
  // A restore would delete data with the mark of an unproved copy.
  expect(readdirSync(data).filter((name) => !name.startsWith('before-restore-'))).toEqual(['member']);
});

it('returns to its place after a power cut between the two renames', () => {
  mkdirSync(join(data, 'restoring'));
  renameSync(join(data, 'member'), join(data, 'restoring/member'));
  expect(run(readDatabase, [data])).toMatchObject({ status: 0, stdout: '{"revision":70}\n' });
});
