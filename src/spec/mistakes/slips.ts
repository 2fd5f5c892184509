// One slip, such as a space too many, causes many errors. Tries small repairs, and names the one that works.

import { isDeepStrictEqual } from 'node:util';
import { CST, Lexer } from 'yaml';
import type { SpecProblem } from '../problem.ts';

export interface Checked {
  readonly value: unknown;
  readonly problems: readonly SpecProblem[];
  /** Part of the file was not checked. */
  readonly isBroken: boolean;
  /** The lines of errors that a slip in the layout can cause. */
  readonly suspects: readonly number[];
}

/** Messages quote nothing of the line, because it can hold a password. */
interface Repair {
  readonly line: number;
  readonly text: string;
  readonly message: string;
  readonly fix: string;
  /** The new indentation. */
  readonly level?: number;
}

/** Each repair costs a check of the whole file. */
const MOST_SUSPECTS = 3;
/** Of all these checks together: about two seconds. */
const MOST_CHECKED_CHARACTERS = 1_000_000;

const errorsOf = ({ problems }: Checked): readonly SpecProblem[] => problems.filter(({ kind }) => kind !== 'warning');

/** Undefined unless one repair is clearly the best. */
export function attributeToSlip(
  text: string,
  found: Checked,
  check: (text: string) => Checked,
): readonly SpecProblem[] | undefined {
  const errors = errorsOf(found);
  if (found.suspects.length === 0 || text.length > MOST_CHECKED_CHARACTERS) return undefined;
  const lines = text.split('\n');
  const repairs = repairsOf(withoutComments(text).split('\n'), found.suspects);
  if (repairs.length * text.length > MOST_CHECKED_CHARACTERS) return undefined;
  const tried = repairs.flatMap((repair) => {
    // A single key at the wrong depth has a better message already.
    const least = repair.level === undefined ? 1 : 2;
    if (!found.isBroken && errors.length < least) return [];
    const result = check(lines.with(repair.line - 1, repair.text).join('\n'));
    if (result.isBroken) return [];
    const left = errorsOf(result);
    const isKnown = ({ line, message }: SpecProblem) =>
      errors.some((old) => old.line === line && old.message === message);
    // What a syntax error hid is new, but must have nothing to do with the repair.
    const works = found.isBroken
      ? left.every(({ line }) => Math.abs(line - repair.line) > 1) && result.suspects.length === 0
      : left.length <= errors.length - least && left.every(isKnown);
    return works ? [{ repair, result, count: left.length }] : [];
  });
  const oddness = ({ level = 0 }: Repair) => level % 2;
  const [best, ...others] = tried.sort((a, b) => a.count - b.count || oddness(a.repair) - oddness(b.repair));
  const rivals = others.filter(({ count }) => count === best?.count);
  if (best === undefined || rivals.some(({ result }) => !isDeepStrictEqual(result.value, best.result.value)))
    return undefined;
  const { line, message, fix } = best.repair;
  const path = errors.find((error) => error.line === line)?.path ?? '';
  const place = { path, line, column: (lines[line - 1] ?? '').search(/\S/) + 1, length: 1 };
  const said = found.isBroken && path === '' ? `the YAML cannot be read: ${message}` : message;
  return [{ kind: 'invalid', code: 'SPEC_INVALID', ...place, message: said, fix }, ...best.result.problems];
}

function withoutComments(yaml: string): string {
  const lexemes = [...new Lexer().lex(yaml)];
  const isComment = (text: string, index: number) => text.startsWith('#') && lexemes[index - 1] !== CST.SCALAR;
  const marks: readonly string[] = [CST.DOCUMENT, CST.FLOW_END, CST.SCALAR];
  return lexemes.filter((text, index) => !marks.includes(text) && !isComment(text, index)).join('');
}

function repairsOf(lines: readonly string[], suspects: readonly number[]): readonly Repair[] {
  const filled = lines.flatMap((text, index) => (text.trim() === '' ? [] : [index + 1]));
  const textOf = (line: number) => (lines[line - 1] ?? '').trimEnd();
  const levelOf = (line: number) => textOf(line).search(/[^ ]/);
  const around = (line: number, reach: number) => {
    const index = filled.findIndex((one) => one >= line);
    return index < 0 ? [] : filled.slice(Math.max(0, index - reach), index + reach + 1);
  };
  // The parser often notices a slip one line early or late, or where the block of that line ends.
  const near = suspects.slice(0, MOST_SUSPECTS).flatMap((line) => {
    const above = filled.filter((one) => one < line);
    const opening = (most: number) => above.findLast((one) => levelOf(one) <= most) ?? line;
    const parent = opening(levelOf(line) - 1);
    return [...around(line, 1), opening(levelOf(line) + 2), parent, ...around(parent + 1, 0)];
  });
  const levels = (line: number) =>
    around(line, 2)
      .filter((one) => one !== line)
      .flatMap((one) => [levelOf(one), levelOf(one) + 2, levelOf(one) - 2])
      .sort((a, b) => a - b);
  const inLine = (line: number, changes: readonly Omit<Repair, 'line'>[]) =>
    changes.filter(({ text }) => text !== textOf(line)).map((change) => ({ ...change, line }));
  return [
    ...[...new Set(near)].flatMap((line) =>
      inLine(line, [...indentations(textOf(line), levels(line)), ...punctuation(textOf(line))]),
    ),
    // It notices an open quote much later.
    ...filled
      .filter((line) => line <= (suspects[0] ?? 0))
      .flatMap((line) => inLine(line, closings(textOf(line))))
      .slice(-MOST_SUSPECTS),
  ];
}

function indentations(text: string, levels: readonly number[]): readonly Omit<Repair, 'line'>[] {
  const message = /^ *\t/.test(text) ? 'this line is indented with a tab' : 'this line has the wrong indentation';
  return [...new Set(levels)]
    .filter((level) => level >= 0)
    .map((level) => ({
      text: ' '.repeat(level) + text.trimStart(),
      level,
      message,
      fix: level === 0 ? 'remove its indentation' : `indent it with ${level} spaces`,
    }));
}

const PUNCTUATION: readonly (readonly [find: RegExp, put: string, message: string, fix: string])[] = [
  [/((?:^ *(?:- )?|[{,] *)[\w./-]+):(?!\s|$|\/\/)/, '$1: ', 'a colon has no space after it', 'add the space'],
  [
    /((?:^ *(?:- )?|[{,] *)[\w./-]+) *= */,
    '$1: ',
    'YAML has no = between a key and its value',
    'write a colon and a space',
  ],
  [/((?:^ *(?:- )?|[{,] *)\w[\w./-]*)(?= [^=]|$)/, '$1:', 'a key has no colon', 'add a colon after the key'],
  [/^( *)-(?=[^\s-])/, '$1- ', 'the dash has no space after it', 'add a space after the dash'],
  [
    /^( *) {2}(?=\w+:|\{)/,
    '$1- ',
    'an item of a list begins here without a dash',
    'write "- " for its last two spaces',
  ],
  [/(\{.*: [^\s,{]+) (?=\w+: )/, '$1, ', 'two fields in braces have no comma between them', 'add the comma'],
];

function punctuation(text: string): readonly Omit<Repair, 'line'>[] {
  return PUNCTUATION.map(([find, put, message, fix]) => ({ text: text.replace(find, put), message, fix }));
}

function closings(text: string): readonly Omit<Repair, 'line'>[] {
  const count = (character: string) => text.split(character).length - 1;
  const quotes = ['"', "'"].filter((quote) => count(quote) % 2 === 1);
  const brackets = [...(count('[') > count(']') ? ']' : ''), ...(count('{') > count('}') ? '}' : '')];
  const end = /[[{]/.test(text) ? /[ \]}]*$/ : /$/;
  return [
    ...quotes.map((quote) => ({ quote, text: text.replace(end, `${quote}$&`), message: 'a quote is not closed' })),
    ...brackets.map((quote) => ({ quote, text: text + quote, message: 'a bracket is not closed' })),
  ].map(({ quote, ...repair }) => ({ ...repair, fix: `add the closing ${quote}` }));
}
