// Locks real programs. Without root, the limit of locked memory allows only small ones.
import { readFile, realpath } from 'node:fs/promises';
import { resolve } from 'node:path';
import { execa } from 'execa';
import { expect, it, onTestFinished } from 'vitest';

const SCRIPT = resolve(import.meta.dirname, '../../../../../src/node/addons/monitoring/keep-in-memory.pl');

/** The child that holds the locks is the only process left in the script's session. */
async function holderOf(...programs: readonly string[]): Promise<number> {
  const script = execa('perl', [SCRIPT, ...programs], { detached: true });
  await script;
  const holder = Number((await execa('pgrep', ['--session', String(script.pid)])).stdout);
  onTestFinished(() => void process.kill(holder));
  return holder;
}

async function lockedFiles(pid: number): Promise<readonly string[]> {
  const mappings = (await readFile(`/proc/${pid}/smaps`, 'utf8')).split(/^(?=[0-9a-f]+-[0-9a-f]+ )/m);
  return mappings.filter((one) => /^VmFlags:.* lo\b/m.test(one)).flatMap((one) => /\/\S+/.exec(one)?.[0] ?? []);
}

it.runIf(process.platform === 'linux')('returns when a program and its libraries are locked', async () => {
  const files = await lockedFiles(await holderOf('/bin/sh'));
  expect(files).toContain(await realpath('/bin/sh'));
  expect(files).toContainEqual(expect.stringMatching(/\/libc[.-]/));
});

it.runIf(process.platform === 'linux')('fails and names a program that it cannot lock', async () => {
  expect(await execa('perl', [SCRIPT, '/bin/sh', '/missing'], { reject: false })).toMatchObject({
    exitCode: 1,
    stderr: 'cannot open /missing: No such file or directory',
  });
});
