// What the launcher and `make up` say on a host that cannot run them.
import { spawnSync } from 'node:child_process';
import { copyFileSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { useDirectory } from '../../../helpers/system/directory.ts';

const ROOT = join(import.meta.dirname, '../../../..');
const dir = useDirectory();

function run(...argv: string[]) {
  const env = { ...process.env, PATH: `${dir}:${process.env.PATH}` };
  const { status, stdout, stderr } = spawnSync('sh', argv, { cwd: ROOT, env, encoding: 'utf8' });
  return { status, said: stdout + stderr };
}

it.each([
  ['v12.22.9', true],
  ['v18.19.1', true],
  ['v20.19.0', true],
  ['v25.9.0', true],
  ['v26.0.0', false],
  ['v100.1.0', false],
])('the launcher knows whether Node.js %s is too old: %s', (version, isOld) => {
  writeFileSync(join(dir, 'node'), `#!/bin/sh\necho ${version}\n`, { mode: 0o755 });
  copyFileSync(join(ROOT, 'quorate'), join(dir, 'quorate'));
  const { said } = run(join(dir, 'quorate'), 'init');
  expect(said.includes(`Node.js 26 or newer is needed, and this is ${version}.`)).toBe(isOld);
  expect(said.includes('was not built')).toBe(!isOld);
});

it("the launcher uses a bundle's libatomic where the host has none, and otherwise names the package", () => {
  const missing = 'echo "node: error while loading shared libraries: libatomic.so.1" >&2; exit 127';
  const node = `#!/bin/sh\n[ -f "\${LD_LIBRARY_PATH%%:*}/copy" ] || { ${missing}; }\necho v26.0.0\n`;
  writeFileSync(join(dir, 'node'), node, { mode: 0o755 });
  copyFileSync(join(ROOT, 'quorate'), join(dir, 'quorate'));
  expect(run(join(dir, 'quorate'))).toEqual({ status: 3, said: expect.stringContaining('apt install libatomic1') });
  mkdirSync(join(dir, 'lib'));
  writeFileSync(join(dir, 'lib/copy'), '');
  expect(run(join(dir, 'quorate')).said).toContain('was not built');
});

it('make up refuses Ubuntu before it installs anything, and names the way', () => {
  const check = (text: string) => {
    writeFileSync(join(dir, 'os-release'), text);
    return run('scripts/require-debian.sh', join(dir, 'os-release'));
  };
  expect(check('PRETTY_NAME="Ubuntu 24.04.3 LTS"\nID=ubuntu\nID_LIKE=debian\n')).toEqual({
    status: 3,
    said: expect.stringMatching(/runs Ubuntu 24.04.3 LTS\..*make container\n$/),
  });
  expect(check('ID=debian\n')).toEqual({ status: 0, said: '' });
  expect(run('-c', 'make --dry-run --always-make up').said).toMatch(/^sh scripts\/require-debian.sh\n/);
});
