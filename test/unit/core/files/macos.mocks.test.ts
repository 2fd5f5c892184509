// The operator's host may be a Mac. These tests only pretend so.
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';

vi.spyOn(process, 'platform', 'get').mockReturnValue('darwin');
process.getuid = () => 0;

it("root's locks are in /var/run", async () => {
  const { runtimeDir } = await import('../../../../src/core/files/paths.ts');
  expect(runtimeDir({})).toBe('/var/run/quorate');
});

it("downloads are unpacked by the system's tar, whichever is on the PATH", async () => {
  const { unpack } = await import('../../../../src/artifacts/download/unpack.ts');
  const { silentContext } = await import('../../../../src/core/context.ts');
  const dir = mkdtempSync(join(tmpdir(), 'quorate-macos-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  writeFileSync(join(dir, 'etcdutl'), 'binary');
  execFileSync('tar', ['--remove-files', '-czf', 'archive', 'etcdutl'], { cwd: dir });
  writeFileSync(join(dir, 'tar'), '#!/bin/sh\nexit 2\n', { mode: 0o755 });
  vi.stubEnv('PATH', `${dir}:${process.env.PATH}`);
  await unpack(silentContext(), join(dir, 'archive'), dir);
  expect(readFileSync(join(dir, 'etcdutl'), 'utf8')).toBe('binary');
});
