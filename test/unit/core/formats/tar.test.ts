import { execFileSync } from 'node:child_process';
import { describe, expect, it } from 'vitest';
import { packFiles } from '../../../../src/core/formats/tar.ts';

const list = (archive: Uint8Array, ...args: string[]) =>
  execFileSync('tar', [...args, '-f', '-'], { input: archive, encoding: 'utf8', env: { ...process.env, TZ: 'UTC' } });

describe('tar archives', () => {
  it('are read by tar with names, modes, owner and time', async () => {
    const archive = await packFiles([
      { name: 'etc/secret', mode: 0o600, content: 'key' },
      { name: 'bin/run', mode: 0o755, content: Buffer.alloc(513, 1) },
    ]);
    const lines = list(archive, '-t', '-v', '--numeric-owner').trim().split('\n');
    expect(lines[0]).toMatch(/^-rw------- 0\/0 +3 1970-01-01 00:00 etc\/secret$/);
    expect(lines[1]).toMatch(/^-rwxr-xr-x 0\/0 +513 1970-01-01 00:00 bin\/run$/);
  });

  it('keep content as it is, empty and not a multiple of a block included', async () => {
    const archive = await packFiles([
      { name: 'empty', mode: 0o644, content: '' },
      { name: 'text', mode: 0o644, content: 'grün\n' },
    ]);
    expect(list(archive, '-t').trim().split('\n')).toEqual(['empty', 'text']);
    expect(list(archive, '-x', '-O')).toBe('grün\n');
  });

  it.each([`${'directory/'.repeat(12)}file`, 'x'.repeat(120), `${'d/'.repeat(90)}${'x'.repeat(90)}`, 'grün'])(
    'hold the name %s',
    async (name) => {
      const archive = await packFiles([{ name, mode: 0o644, content: 'x' }]);
      expect(list(archive, '-t', '--quoting-style=literal').trim()).toBe(name);
    },
  );

  it('are the same bytes for the same files', async () => {
    const files = [{ name: 'a', mode: 0o644, content: 'a' }];
    expect(Buffer.compare(await packFiles(files), await packFiles(files))).toBe(0);
  });
});
