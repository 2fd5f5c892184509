// Chooses the scripts that ShellCheck has to read. All of them take half a minute, and few change.
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

/** A digest for each script that has passed. */
const PASSED = 'node_modules/.cache/shellcheck.txt';

interface UncheckedScripts {
  readonly paths: readonly string[];
  readonly markPassed: () => void;
}

/** The scripts below `root` that have not passed with their present text, libraries, settings and ShellCheck. */
export function uncheckedScripts(root: string, shellcheckVersion: string): UncheckedScripts {
  const read = (path: string): string => readFileSync(join(root, path), 'utf8');
  const scripts = ['src', 'scripts'].flatMap((folder) => scriptsIn(root, folder));
  const shared = ['.shellcheckrc', ...scripts.filter((path) => path.includes('/lib/'))];
  const context = digestOf([shellcheckVersion, ...shared, ...shared.map(read)]);
  const current = scripts.map((path) => ({ path, digest: digestOf([context, path, read(path)]) }));
  const record = join(root, PASSED);
  const passed = existsSync(record) ? read(PASSED).split('\n') : [];
  return {
    paths: current.filter(({ digest }) => !passed.includes(digest)).map(({ path }) => path),
    markPassed: () => {
      mkdirSync(dirname(record), { recursive: true });
      writeFileSync(record, current.map(({ digest }) => `${digest}\n`).join(''));
    },
  };
}

function scriptsIn(root: string, folder: string): readonly string[] {
  return readdirSync(join(root, folder), { recursive: true, encoding: 'utf8' })
    .filter((path) => path.endsWith('.sh'))
    .map((path) => join(folder, path))
    .sort();
}

function digestOf(texts: readonly string[]): string {
  return createHash('sha256').update(JSON.stringify(texts)).digest('hex');
}
