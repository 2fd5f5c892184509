// The real runner gets real signals, in a folder whose `vitest` only waits.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempDisposableSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { TESTED_PATH } from '../../../../scripts/docs/tested.ts';
import { type Entry, readRecord, writeRecord } from '../../../../scripts/test/record.ts';
import { ROOT } from '../sources.ts';

const PASSED: Entry = { outcome: 'passed', commit: 'c1', seconds: 1, sources: '' };
const FILES = {
  'node_modules/.bin/vitest': '#!/bin/sh\necho waiting\nexec sleep 300\n',
  'test/adopt/kubespray.test.ts': '',
  'test/adopt/old.test.ts': '',
  [TESTED_PATH]: '',
};

it.each([
  { signal: 'SIGINT', to: 'the process group, as Ctrl-C does' },
  { signal: 'SIGTERM', to: 'the first process, as make does' },
  { signal: 'SIGKILL', to: 'the process group' },
] as const)('a test has failed after $signal to $to, and the next keeps its result', async ({ signal }) => {
  const { path: root, remove } = mkdtempDisposableSync(join(tmpdir(), 'quorate-interrupted-'));
  onTestFinished(remove);
  for (const folder of ['src', 'scripts', 'deploy']) mkdirSync(join(root, folder));
  for (const [path, text] of Object.entries(FILES)) {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), text, { mode: 0o755 });
  }
  writeRecord(root, { tests: { 'adopt/kubespray': PASSED, 'adopt/old': PASSED } });

  const scripts = ['scripts/run-ts.mjs', 'scripts/test/main.ts'].map((path) => join(ROOT, path));
  const env = { PATH: process.env.PATH, TMPDIR: root, ONLY: 'adopt' };
  const runner = spawn(process.execPath, [...scripts, '--all'], { cwd: root, env, detached: true });
  const { pid = expect.fail('the runner did not start') } = runner;
  let output = '';
  runner.stderr.on('data', (data) => (output += data));
  runner.stdout.on('data', (data) => {
    if (String(data).includes('waiting')) process.kill(signal === 'SIGTERM' ? pid : -pid, signal);
    output += data;
  });
  // The pipes close only once the stand-in for vitest has ended too.
  const [code] = await once(runner, 'close');

  const { tests } = readRecord(root);
  expect(tests['adopt/kubespray'], output).toMatchObject({ outcome: 'failed', interrupted: true });
  expect(tests['adopt/old']).toEqual(PASSED);
  expect(readFileSync(join(root, TESTED_PATH), 'utf8')).toContain('# What has been run');
  expect(code).toBe(signal === 'SIGKILL' ? null : 1);
  if (signal !== 'SIGKILL') expect(output).toMatch(new RegExp(`interrupted by ${signal}\\n.*0 passed, 1 failed`, 's'));
});
