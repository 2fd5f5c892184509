// No decision reads quorate's own sentences: rewording a message must not change behaviour. Give the value a field.
import { expect, it } from 'vitest';
import { sourcesBelow } from './sources.ts';

/** Only quorate writes these. `message`, `reason` and `text` often hold the words of other programs. */
const PROSE = String.raw`(?<![\w-])(?:detail|hint|fix|title|note|does|evidence|advice|absence|unread\.message)\b`;
const READS = [
  new RegExp(String.raw`${PROSE}\??\.(?:includes|startsWith|endsWith|match|matchAll|search|indexOf)\(`),
  // Splitting into lines is layout.
  new RegExp(String.raw`${PROSE}\??\.split\((?!'\\n')`),
  // A set of words, whatever the sentence is called.
  /new Set\(.*\.split\(\/\[(?:\^\\w|\\s)/,
  new RegExp(String.raw`\.(?:test|exec)\((?:\w+\??\.)*${PROSE}\)`),
  new RegExp(String.raw`${PROSE} [!=]== (?:[A-Z_]{2,}\b|'[^']* [^']*')`),
  /\.(?:includes|startsWith|endsWith)\(['`][^'`]*quorate [a-z]/,
];

const readsProse = (line: string): boolean => READS.some((pattern) => pattern.test(line));

it('no code searches, splits or compares a sentence or a suggested command', () => {
  const found = sourcesBelow('src').flatMap(({ path, text }) =>
    text.split('\n').flatMap((line, index) => (readsProse(line) ? `${path}:${index + 1}: ${line.trim()}` : [])),
  );
  expect(found).toEqual([]);
});

it.each([
  ["probe.detail !== 'HTTP 401'", true],
  ['NEEDS_RENDERING.test(control.fix)', true],
  ["note.includes('has gone')", true],
  ["command.endsWith('quorate up')", true],
  ["detail.split('; ')", true],
  [String.raw`new Set(said.flatMap((text) => text.split(/[\s,:;]+/)))`, true],
  [String.raw`error.hint.split('\n')`, false],
  ["stderr.includes('Connection refused')", false],
  ["error.hint !== ''", false],
])('%s reads prose: %s', (line, expected) => {
  expect(readsProse(line)).toBe(expected);
});
