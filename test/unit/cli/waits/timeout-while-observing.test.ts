// A machine that is still answering when --timeout expires is not unreachable.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it, vi } from 'vitest';
import { cli } from '../harness.ts';

const dir = mkdtempSync(join(tmpdir(), 'timeout-'));
afterAll(() => {
  vi.unstubAllEnvs();
  rmSync(dir, { recursive: true });
});

it.each([['up'], ['reset', 'cp1'], ['etcd', 'defrag']])('%s reports the timeout', async (...words) => {
  const file = join(dir, 'cluster.yaml');
  writeFileSync(join(dir, 'ssh'), '#!/bin/sh\nexec sleep 600\n', { mode: 0o755 });
  vi.stubEnv('PATH', `${dir}:${process.env.PATH}`);
  vi.stubEnv('QUORATE_RUNTIME_DIR', join(dir, 'run'));
  await cli(['init', '--driver', 'ssh', '--force', '-f', file]);
  const { stdout } = await cli([...words, '-f', file, '--yes', '--timeout', '1s', '-o', 'json']);
  expect(JSON.parse(stdout).error).toMatchObject({ code: 'WAIT_TIMED_OUT' });
});
