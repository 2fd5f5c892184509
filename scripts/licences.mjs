// The licences of the packages whose code is in a bundle. They ask for their text to go where the code goes.
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

/**
 * The directory of the npm package that a file belongs to; undefined for a file of ours.
 * @param {string} path
 */
function packageOf(path) {
  return /^.*node_modules\/(?:@[^/]+\/)?[^/]+/.exec(path)?.[0];
}

/**
 * One text with the licences of every package that the bundles hold code of.
 * @param {readonly import('esbuild').Metafile[]} metafiles
 */
export function licenceTexts(metafiles) {
  const bundled = metafiles
    .flatMap(({ outputs }) => Object.values(outputs))
    .flatMap(({ inputs }) => Object.entries(inputs))
    .flatMap(([path, { bytesInOutput }]) => (bytesInOutput > 0 ? (packageOf(path) ?? []) : []));
  const texts = new Map([...new Set(bundled)].sort().map(licenceOf));
  return [...texts].map(([title, text]) => `${title}\n${'='.repeat(title.length)}\n\n${text.trim()}\n`).join('\n\n');
}

/** Some packages have no file with the text, and only name the licence. */
function licenceOf(directory) {
  const { name, version, license, author } = JSON.parse(readFileSync(join(directory, 'package.json'), 'utf8'));
  const files = readdirSync(directory).filter((file) => /^(licen[cs]e|notice|copying)\b/i.test(file));
  const texts = files.map((file) => readFileSync(join(directory, file), 'utf8'));
  const named = `Its package names the licence ${license} and the author ${author?.name ?? author}.`;
  return [`${name} ${version} (${license})`, texts.length === 0 ? named : texts.join('\n\n')];
}
