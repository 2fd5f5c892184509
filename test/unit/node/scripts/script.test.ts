import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { renderScript } from '../../../../src/node/scripts/script.ts';
import { ROOT, scriptPaths } from '../../repo/sources.ts';

const read = (path: string): string => readFileSync(join(ROOT, path), 'utf8');
const SHELL = scriptPaths().filter((path) => path.endsWith('.sh'));
const names = SHELL.filter((path) => !path.includes('/lib/'));
/** Some scripts choose among the library's files by the owner of a part. */
const library = Object.fromEntries(
  SHELL.filter((path) => path.includes('/lib/')).map((path) => [basename(path, '.sh'), read(path)]),
);

describe('scripts for machines', () => {
  it.each(names)('%s is valid shell, and whole in one file', (name) => {
    const text = renderScript(read(name), {}, library);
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
