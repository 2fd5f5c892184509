// The manual as its readers see it: pages, headings, links, and the commands that they type.
import { readdirSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { type Document, parseDocument } from 'yaml';

const ROOT = resolve(import.meta.dirname, '../../..');

export interface Page {
  /** From the top of the checkout: docs/guides/backup-and-restore.md. */
  readonly path: string;
  readonly text: string;
}

const pathsIn = (folder: string, recursive: boolean) =>
  readdirSync(join(ROOT, folder), { recursive, encoding: 'utf8' })
    .filter((name) => name.endsWith('.md'))
    .map((name) => join(folder, name));

/** A page by its path. */
export const page = (path: string): Page => ({ path, text: readFileSync(join(ROOT, path), 'utf8') });

/** All pages for people. */
export const PAGES: readonly Page[] = [
  ...pathsIn('.', false),
  ...pathsIn('docs', true),
  ...pathsIn('deploy/aws', false),
].map(page);

/** A page that has moved keeps its address, because released clusters link to it. */
export const isPointer = ({ text }: Page): boolean => text.split('\n').length < 8;

/** A block of code; its language and its text. */
const BLOCK = /^( *)```(\w*).*\n([\s\S]*?)^\1```$/gm;

const withoutBlocks = (text: string) => text.replaceAll(BLOCK, '');

/** Code within sentences and tables, as a reader sees it. */
export function codeInText({ text }: Page): readonly string[] {
  const spans = withoutBlocks(text).matchAll(/`([^`]+)`/g);
  return [...spans].map(([, code = '']) => code.replaceAll(/\s+/g, ' ').replaceAll('\\|', '|'));
}

/** The lines of all blocks for a shell, without comments. A line that ends in \ continues on the next one. */
export function shellLines({ text }: Page): readonly string[] {
  return [...text.matchAll(BLOCK)]
    .filter(([, , language]) => language === 'sh')
    .flatMap(([, , , code = '']) => code.replaceAll(/\s*\\\n\s*/g, ' ').split('\n'))
    .map((line) => line.replace(/(^|\s+)#.*$/, '').trim())
    .filter((line) => line !== '');
}

export function yamlBlocks({ text }: Page): readonly Document[] {
  const blocks = [...text.matchAll(BLOCK)].filter(([, , language]) => language === 'yaml');
  return blocks.map(([, , , code = '']) => parseDocument(code));
}

/** Where links and pictures lead, but for other web sites. */
export function linksOf({ text }: Page): readonly string[] {
  const prose = withoutBlocks(text).replaceAll(/`[^`]+`/g, '');
  return [...prose.matchAll(/(?:\]\(|\bsrc(?:set)?=")(?!https?:|mailto:)([^)"\s]+)[)"]/g)].map(
    ([, target = '']) => target,
  );
}

/** The anchors of headings, as code hosts make them. */
export function anchorsOf({ text }: Page): readonly string[] {
  const seen = new Map<string, number>();
  return [...withoutBlocks(text).matchAll(/^#{1,6} (.+)$/gm)].map(([, title = '']) => {
    const plain = title.replaceAll(/\[([^\]]*)\]\([^)]*\)/g, '$1').toLowerCase();
    const anchor = plain.replaceAll(/[^\p{L}\p{N}_ -]/gu, '').replaceAll(' ', '-');
    const count = seen.get(anchor) ?? 0;
    seen.set(anchor, count + 1);
    return count === 0 ? anchor : `${anchor}-${count}`;
  });
}

/** The part of a page below a heading, up to the next heading of the same level. */
export function section({ path, text }: Page, heading: string): Page {
  const [, after] = text.split(`\n## ${heading}\n`);
  if (after === undefined) throw new Error(`${path} has no heading "${heading}"`);
  return { path, text: after.split(/^## /m)[0] ?? '' };
}
