// The script that moves a member's data aside, run for real on a directory of this test.
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import setAsideMember from '../../../../src/change/own/set-aside-member.sh';
import { useDirectory } from '../../../helpers/system/directory.ts';

const dir = useDirectory();

const setAside = (path = dir) => {
  const run = spawnSync('sh', ['-c', setAsideMember, 'end-member', path], { encoding: 'utf8' });
  expect(run).toMatchObject({ status: 0, stderr: '' });
};
const data = (text: string) => {
  mkdirSync(join(dir, 'member/snap'), { recursive: true });
  writeFileSync(join(dir, 'member/snap/db'), text);
};
const copies = () => readdirSync(dir).filter((name) => name.startsWith('removed-'));

describe('moving data aside', () => {
  it('keeps earlier copies, also those of the same second', () => {
    const texts = ['first', 'second', 'third'];
    for (const text of texts) {
      data(text);
      setAside();
    }
    expect(existsSync(join(dir, 'member'))).toBe(false);
    expect(copies().map((copy) => readFileSync(join(dir, copy, 'snap/db'), 'utf8'))).toEqual(texts);
  });

  it('never gives the copy up where there is nothing new: run again, it changes nothing', () => {
    data('only');
    setAside();
    const before = copies();
    setAside();
    expect(copies()).toEqual(before);
  });

  it('is content with a disk that has nothing of etcd', () => {
    setAside(join(dir, 'missing'));
    setAside();
    expect(readdirSync(dir)).toEqual([]);
  });
});
