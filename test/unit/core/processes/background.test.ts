import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { execa } from 'execa';
import { expect, it } from 'vitest';
import {
  createScratchDir,
  killRecordedProcesses,
  parseProcessFile,
  removeStaleScratchDirs,
} from '../../../../src/core/files/scratch.ts';
import { startBackground } from '../../../../src/core/processes/background.ts';
import { isProcessAlive } from '../../../../src/core/processes/process.ts';
import { recordingContext } from '../../../helpers/context.ts';
import { useDirectory } from '../../../helpers/system/directory.ts';

const directory = useDirectory();

async function identity(name: string) {
  for (;;) {
    const found = parseProcessFile(await readFile(join(directory, `${name}.process`), 'utf8').catch(() => ''));
    if (found !== undefined) return found;
    await new Promise((resolve) => setTimeout(resolve, 20));
  }
}

it('a background program is recorded in its process file, and exits on stop', async () => {
  const program = await startBackground(recordingContext(), directory, 'sleeper', ['sleep', '300']);
  const found = await identity('sleeper');
  expect(await isProcessAlive(found)).toBe(true);
  expect(program.failure()).toBeUndefined();
  await program.stop();
  expect(await isProcessAlive(found)).toBe(false);
  await program.stop();
});

it('a background program reports its exit and its last output', async () => {
  const ctx = recordingContext();
  ctx.redactor.add('secret-word');
  const script = 'for n in 1 2 3 4 5 6 7; do echo "line $n"; done; echo secret-word >&2; exit 3';
  const program = await startBackground(ctx, directory, 'loud', ['sh', '-c', script]);
  while (program.failure() === undefined) await new Promise((resolve) => setTimeout(resolve, 20));
  expect(program.failure()).toBe('exited with code 3');
  const words = await program.lastWords();
  expect(words.split('\n').slice(-2)).toEqual(['line 7', '[redacted]']);
  expect(words).not.toContain('line 1\n');
});

it('a background program exits when its context is aborted', async () => {
  const ctx = recordingContext();
  // Without the abort, it would exit with 0 by itself.
  const program = await startBackground(ctx, directory, 'sleeper', ['sleep', '120']);
  const found = await identity('sleeper');
  expect(await isProcessAlive(found)).toBe(true);
  ctx.abort.abort();
  while (program.failure() === undefined) await new Promise((resolve) => setTimeout(resolve, 20));
  expect(program.failure()).not.toBe('exited with code 0');
  expect(await isProcessAlive(found)).toBe(false);
});

it('only the programs of a dead owner are killed', async () => {
  const program = await startBackground(recordingContext(), directory, 'left', ['sleep', '300']);
  const found = await identity('left');
  await killRecordedProcesses(directory);
  expect(await isProcessAlive(found)).toBe(false);
  await program.stop();
  expect(parseProcessFile('')).toBeUndefined();
  expect(parseProcessFile('boot\n1 (init) S')).toBeUndefined();
});

it('directories of live owners stay, and those of dead owners are removed', async () => {
  const own = await createScratchDir(directory, 'work');
  const [name = ''] = await readdir(directory);
  const [, pid, ticks, boot, namespace] = name.split('.');
  const dead = [`work.${pid}.1.${boot}.${namespace}.aa`, `work.${pid}.${ticks}.${'0'.repeat(36)}.1.bb`];
  const others = [`other.${pid}.1.${boot}.${namespace}.cc`, 'work-notes', `work.${pid}.1.${boot}.1.dd`];
  await execa(
    'mkdir',
    [...dead, ...others].map((other) => join(directory, other)),
  );
  await removeStaleScratchDirs(directory, 'work');
  expect((await readdir(directory)).sort()).toEqual([name, ...others].sort());
  await own.remove();
  await own.remove();
});
