import { spawnSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { renderScript } from '../../../src/node/script.ts';

const DIRECTORY = join(import.meta.dirname, '../../../src/node/scripts');
const names = readdirSync(DIRECTORY).filter((name) => name.endsWith('.sh'));
/** Some scripts choose among the library's files by the owner of a part. */
const library = Object.fromEntries(
  readdirSync(join(DIRECTORY, 'lib')).map((file) => [
    file.replace(/\.sh$/, ''),
    readFileSync(join(DIRECTORY, 'lib', file), 'utf8'),
  ]),
);

describe('scripts for machines', () => {
  it.each(names)('%s is valid shell, and whole in one file', (name) => {
    const text = renderScript(readFileSync(join(DIRECTORY, name), 'utf8'), {}, library);
    expect(text).not.toMatch(/^\. lib\//m);
    const shell = text.startsWith('#!/bin/bash') ? 'bash' : 'sh';
    expect(spawnSync(shell, ['-n'], { input: text, encoding: 'utf8' })).toMatchObject({ status: 0, stderr: '' });
  });

  it('get the constants that they use, whatever is in them', () => {
    const text = renderScript('#!/bin/sh\nset -u\necho "$NAME" "$CLUSTER_PATH"\n', {
      NAME: "it's $HOME",
      OTHERS: 1,
    });
    expect(text).not.toContain('OTHERS');
    expect(spawnSync('sh', ['-c', text], { encoding: 'utf8' }).stdout).toBe("it's $HOME /etc/quorate/cluster\n");
  });
});
