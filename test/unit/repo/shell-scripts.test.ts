import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { beforeEach, expect, it } from 'vitest';
import { uncheckedScripts } from '../../../scripts/test/shell-scripts.ts';
import { useDirectory } from '../../helpers/system/directory.ts';

const SCRIPTS = ['src/backup.sh', 'src/lib/lock.sh', 'scripts/setup.sh'];
const root = useDirectory();
const unchecked = (version = '0.9.0') => uncheckedScripts(root, version);

function write(path: string, text: string): void {
  mkdirSync(dirname(join(root, path)), { recursive: true });
  writeFileSync(join(root, path), text);
}

beforeEach(() => {
  for (const path of [...SCRIPTS, '.shellcheckrc', 'src/main.ts']) write(path, 'old');
});

it('names all scripts until they have passed with this ShellCheck', () => {
  expect(unchecked().paths).toEqual(SCRIPTS);
  unchecked().markPassed();
  expect(unchecked().paths).toEqual([]);
  expect(unchecked('0.10.0').paths).toEqual(SCRIPTS);
});

it.each([
  ['src/backup.sh', ['src/backup.sh']],
  ['src/new.sh', ['src/new.sh']],
  ['src/lib/lock.sh', SCRIPTS],
  ['.shellcheckrc', SCRIPTS],
])('notices a change of %s, even while ShellCheck runs', (path, expected) => {
  const { markPassed } = unchecked();
  write(path, 'new');
  markPassed();
  expect(unchecked().paths).toEqual(expected);
});
