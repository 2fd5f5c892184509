// cluster.yaml as text: its syntax errors, its value, and the place of each path.

import {
  type Document,
  isCollection,
  isScalar,
  isSeq,
  type LineCounter,
  type Pair,
  visit,
  type YAMLError,
  YAMLParseError,
} from 'yaml';
import { messageOf } from '../../core/errors.ts';
import { FILE_LIMITS } from '../../core/files/limits.ts';
import { ALL_ALIASES, readYaml } from '../../core/formats/read-yaml.ts';
import { schemaAt } from '../json-schema.ts';
import { extraDocumentsHint } from '../mistakes/other-tools.ts';
import { formatPath, type SpecPath } from '../problem.ts';
import { hasIPv6, IPV6_UNSUPPORTED } from '../syntax.ts';
import { brokenAlias, nodeAt, pathOfPair, plainTextAt } from './nodes.ts';
import { type Written, writtenValues } from './written.ts';

/** Line and column start at 1. */
interface Place {
  readonly line: number;
  readonly column: number;
  readonly length: number;
}

interface SyntaxProblem extends Place {
  readonly path: string;
  readonly message: string;
  readonly fix: string;
  /** The rest of the file cannot be trusted. */
  readonly breaksStructure: boolean;
  /** Valid, but not supported. */
  readonly isUnsupported?: boolean;
}

export interface SpecDocument {
  readonly text: string;
  readonly value: unknown;
  readonly syntax: readonly SyntaxProblem[];
  /** The place of a path, or of its nearest parent in the file. */
  place(path: SpecPath, at?: 'key' | 'value'): Place;
  /** The last line of a value. For an empty value, the next line, which may hold the intended content. */
  lastLine(path: SpecPath): number;
  has(path: SpecPath): boolean;
  /** A value without quotes as it was written: 1.30, 007. */
  written(path: SpecPath): string | undefined;
  /** Only for a document that has a value. */
  writtenValues(): readonly Written[];
}

/** Syntax errors are in the result. Throws RefusedFile. */
export function readDocument(text: string): SpecDocument {
  const { documents, lines } = readYaml(text, FILE_LIMITS.cluster);
  const [document, second] = documents;
  const extra = second && new YAMLParseError([second.range[0], second.range[1]], 'MULTIPLE_DOCS', '');
  const error = firstError([...document.errors, ...(extra ? [extra] : [])], lines);
  let problems = error === undefined ? [] : [syntaxProblem(error, text, lines)];
  const end = error === undefined ? Number.POSITIVE_INFINITY : lines.linePos(error.pos[0]).line;
  problems.unshift(...duplicateProblems(document, text, lines).filter(({ line }) => line < end));
  let value: unknown;
  try {
    value = withEmptySections(withoutExtensions(document.toJS(ALL_ALIASES)));
  } catch (thrown) {
    const problem = { ...aliasProblem(document, thrown, text, lines), path: '', breaksStructure: true };
    // The rest of `*/30 * * * *` is a syntax error too.
    problems = [...problems.filter(({ line }) => line !== problem.line), problem];
  }
  const find = (path: SpecPath) => nodeAt(document, path);
  return {
    text,
    value,
    syntax: problems,
    lastLine: (path) => {
      const { key, node } = find(path);
      if (node !== undefined && !(isScalar(node) && node.value === null)) {
        return lines.linePos(Math.max(0, (node.range?.[1] ?? 1) - 1)).line;
      }
      return lines.linePos(key?.range?.[1] ?? 0).line + 1;
    },
    has: (path) => find(path).depth === path.length,
    written: (path) => plainTextAt(document, path),
    writtenValues: () => writtenValues(document),
    place: (path, at = 'value') => {
      const found = find(path);
      // For a missing path, the key of its parent is the best place.
      const useKey = at === 'key' || found.depth < path.length;
      return placeOf(((useKey ? found.key : found.node) ?? found.node ?? found.key)?.range, text, lines);
    },
  };
}

/** Top-level fields that start with x- belong to the author, for example for anchors. */
function withoutExtensions(value: unknown): unknown {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return value;
  return Object.fromEntries(Object.entries(value).filter(([key]) => !key.startsWith('x-')));
}

/** A map or list whose entries are all commented out is empty. YAML reads it as null. */
function withEmptySections(value: unknown, path: SpecPath = []): unknown {
  if (value === null && typeof path.at(-1) === 'string') {
    const type = schemaAt(path)?.type;
    return type === 'object' ? {} : type === 'array' ? [] : null;
  }
  if (Array.isArray(value)) return value.map((item, index) => withEmptySections(item, [...path, index]));
  if (typeof value !== 'object' || value === null || Object.getPrototypeOf(value) !== Object.prototype) return value;
  return Object.fromEntries(
    Object.entries(value).map(([key, child]) => [key, withEmptySections(child, [...path, key])]),
  );
}

/** An alias without an anchor, or a merge of a value that is not a map. */
function aliasProblem(document: Document.Parsed, error: unknown, text: string, lines: LineCounter) {
  const broken = brokenAlias(document);
  if (broken === undefined) {
    const message = `cannot resolve an alias: ${messageOf(error)}`;
    return { ...placeOf(undefined, text, lines), message, fix: 'write the value itself instead of the *alias' };
  }
  const { range, isMerge, source } = broken;
  if (!isMerge && !/^\w/.test(source)) {
    const message = 'a value that begins with * is an alias in YAML';
    return { ...placeOf(range, text, lines), message, fix: 'put the value in quotes' };
  }
  const message = isMerge
    ? '<< merges only maps, and this value is not a map'
    : `*${source} refers to nothing above it`;
  const fix = isMerge ? 'write <<: *NAME, where &NAME marks a map' : `mark the intended value with &${source}`;
  return { ...placeOf(range, text, lines), message, fix };
}

/** Errors after the first are mostly its effects. A tab makes the parser stumble before it names the tab. */
function firstError(errors: readonly YAMLError[], lines: LineCounter): YAMLError | undefined {
  const lineOf = ({ pos }: YAMLError) => lines.linePos(pos[0]).line;
  const sorted = errors.toSorted((a, b) => a.pos[0] - b.pos[0]);
  const [first] = sorted;
  return (
    first && (sorted.find((error) => error.code === 'TAB_AS_INDENT' && lineOf(error) <= lineOf(first) + 1) ?? first)
  );
}

const MAX_DUPLICATES = 20;

function placeOf(range: readonly number[] | null | undefined, text: string, lines: LineCounter): Place {
  const start = range?.[0] ?? 0;
  const end = range?.[1] ?? start + 1;
  const { line, col } = lines.linePos(start);
  const firstLine = text.slice(start, end).split(/\r?\n/, 1)[0] ?? '';
  return { line: Math.max(1, line), column: Math.max(1, col), length: Math.max(1, firstLine.trimEnd().length) };
}

const FIXES: Readonly<Record<string, string>> = {
  TAB_AS_INDENT: 'indent with spaces',
  BAD_INDENT: 'indent the lines of one list or map equally, and close every bracket',
  MISSING_CHAR: 'close the bracket or quote, or add the missing character',
};

function syntaxProblem(error: YAMLError, text: string, lines: LineCounter): SyntaxProblem {
  const [start, end] = error.pos;
  // Without quotes, [2001:db8::10]:6443 is a list.
  const address = /\[[0-9a-f:.%]+\]:[0-9]+/i.exec(text.split('\n')[lines.linePos(start).line - 1] ?? '')?.[0];
  if (address !== undefined && hasIPv6(address)) {
    const fix = 'write an IPv4 address';
    const place = { ...placeOf([start, end], text, lines), path: '', breaksStructure: true };
    return { ...place, isUnsupported: true, message: `${address} is IPv6, ${IPV6_UNSUPPORTED}`, fix };
  }
  const fix = error.code === 'MULTIPLE_DOCS' ? extraDocumentsHint(text) : FIXES[error.code];
  const message =
    error.code === 'MULTIPLE_DOCS' ? 'the file has more than one YAML document' : lowerFirst(error.message);
  return {
    ...placeOf([start, end], text, lines),
    path: '',
    message: `the YAML cannot be read: ${message}`,
    fix: fix ?? 'correct the YAML here; put values with special characters in quotes',
    breaksStructure: error.code !== 'MULTIPLE_DOCS',
  };
}

function duplicateProblems(document: Document.Parsed, text: string, lines: LineCounter): readonly SyntaxProblem[] {
  const problems: SyntaxProblem[] = [];
  const seen = new Map<unknown, Map<unknown, Pair>>();
  visit(document, {
    Pair(_, pair, ancestors) {
      if (!isScalar(pair.key)) return undefined;
      const keys = seen.get(ancestors.at(-1)) ?? new Map<unknown, Pair>();
      seen.set(ancestors.at(-1), keys);
      const first = keys.get(pair.key.value);
      if (first === undefined) keys.set(pair.key.value, pair);
      else problems.push(duplicateProblem(pathOfPair(pair, ancestors), [first, pair], text, lines));
      return problems.length < MAX_DUPLICATES ? undefined : visit.BREAK;
    },
  });
  return problems;
}

/** Only the second value is read. So if one of them is a map or a list, part of the file is not. */
function duplicateProblem(
  path: SpecPath,
  pairs: readonly [Pair, Pair],
  text: string,
  lines: LineCounter,
): SyntaxProblem {
  const [first, second] = pairs;
  const placeOfKey = ({ key }: Pair) => placeOf(isScalar(key) ? key.range : undefined, text, lines);
  const { line } = placeOfKey(first);
  const breaksStructure = pairs.some(({ value }) => isCollection(value));
  const isMerged = isCollection(first.value) && isCollection(second.value);
  const merge = `move its ${isSeq(second.value) ? 'items' : 'fields'} into the ${path.at(-1)} of line ${line}`;
  const message = `${formatPath(path)} is written twice`;
  const fix = isMerged ? merge : 'remove one of the two';
  return { ...placeOfKey(second), path: formatPath(path), message, fix, breaksStructure };
}

function lowerFirst(text: string): string {
  return text.charAt(0).toLowerCase() + text.slice(1);
}
