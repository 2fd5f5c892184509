// The manual as users get it, in an unpacked package or archive.
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { codeInText, linksOf, PAGES, shellLines } from './pages.ts';

/** Paths below src/, test/ and scripts/ are left out: docs/get-started/install.md says that they need a clone. */
const SHIPPED_PATH = /(?<!\b(?:src|test|scripts)\/)\b(?:deploy\/aws|docs\/|schema\/)[\w./-]*/g;

/** Pages, link targets, pictures and paths that the manual or the program names, and that are not below `root`. */
export function missingFromManual(root: string): readonly string[] {
  const inPages = PAGES.flatMap((page) => [
    page.path,
    ...linksOf(page).map((link) => join(dirname(page.path), link.replace(/#.*/, ''))),
    ...([...codeInText(page), ...shellLines(page)].join(' ').match(SHIPPED_PATH) ?? []),
  ]);
  const program = join(root, 'dist/package');
  const inProgram = readdirSync(program)
    .filter((name) => name.endsWith('.js'))
    .flatMap((name) => readFileSync(join(program, name), 'utf8').match(/(?<![\w/])docs\/[\w/-]+\.md/g) ?? []);
  return [...new Set([...inPages, ...inProgram])].filter((path) => !existsSync(join(root, path)));
}
