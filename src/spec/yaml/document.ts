// cluster.yaml as text: its syntax errors, its value, and the place of each path.
import {
  type Document,
  isCollection,
  isMap,
  isScalar,
  isSeq,
  LineCounter,
  type Pair,
  parseDocument,
  visit,
  type YAMLError,
} from 'yaml';
import { messageOf } from '../../core/errors.ts';
import { stripTrailingDocumentMarker } from '../../core/formats/yaml.ts';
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

/** Never throws: errors are in the result. */
export function readDocument(text: string): SpecDocument {
  const lines = new LineCounter();
  const document = parseDocument(stripTrailingDocumentMarker(text), {
    lineCounter: lines,
    prettyErrors: false,
    logLevel: 'error',
    merge: true,
  });
  const problems = withoutFollowUps(document.errors, lines).map((error) => syntaxProblem(error, document, text, lines));
  let value: unknown;
  try {
    value = withoutExtensions(document.toJS());
  } catch (error) {
    problems.push({ ...aliasProblem(document, error, text, lines), path: '', breaksStructure: true });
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

/** An alias without an anchor, a merge of a value that is not a map, or too many nested aliases. */
function aliasProblem(document: Document.Parsed, error: unknown, text: string, lines: LineCounter) {
  const broken = brokenAlias(document);
  if (broken === undefined) {
    const message = `cannot resolve an alias: ${messageOf(error)}`;
    return { ...placeOf(undefined, text, lines), message, fix: 'write the value itself instead of the *alias' };
  }
  const { range, isMerge, source } = broken;
  const message = isMerge
    ? '<< merges only maps, and this value is not a map'
    : `*${source} refers to nothing above it`;
  const fix = isMerge ? 'write <<: *NAME, where &NAME marks a map' : `mark the intended value with &${source}`;
  return { ...placeOf(range, text, lines), message, fix };
}

/** Errors after the first are mostly its effects. A tab makes the parser stumble before it names the tab. */
function withoutFollowUps(errors: readonly YAMLError[], lines: LineCounter): readonly YAMLError[] {
  const lineOf = ({ pos }: YAMLError) => lines.linePos(pos[0]).line;
  const syntax = errors.filter(({ code }) => code !== 'DUPLICATE_KEY').sort((a, b) => a.pos[0] - b.pos[0]);
  const end = syntax[0] === undefined ? Number.POSITIVE_INFINITY : lineOf(syntax[0]);
  const cause = syntax.find((error) => error.code === 'TAB_AS_INDENT' && lineOf(error) <= end + 1) ?? syntax[0];
  const duplicates = errors.filter((error) => error.code === 'DUPLICATE_KEY' && lineOf(error) < end);
  return [...duplicates.slice(0, MAX_DUPLICATES), ...(cause === undefined ? [] : [cause])];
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

function syntaxProblem(error: YAMLError, document: Document.Parsed, text: string, lines: LineCounter): SyntaxProblem {
  const [start, end] = error.pos;
  if (error.code === 'DUPLICATE_KEY') return duplicateProblem(error, document, text, lines);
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

/** Only the second value is read. So if one of them is a map or a list, part of the file is not. */
function duplicateProblem(
  { pos }: YAMLError,
  document: Document.Parsed,
  text: string,
  lines: LineCounter,
): SyntaxProblem {
  const { path = [], pairs = [] } = duplicateAt(document, pos[0]) ?? {};
  const [first, second] = [pairs[0], pairs.at(-1)];
  const placeOfKey = (pair?: Pair) => placeOf(isScalar(pair?.key) ? pair.key.range : pos, text, lines);
  const { line } = placeOfKey(first);
  const breaksStructure = pairs.some(({ value }) => isCollection(value));
  const isMerged = isCollection(first?.value) && isCollection(second?.value);
  const merge = `move its ${isSeq(second?.value) ? 'items' : 'fields'} into the ${path.at(-1)} of line ${line}`;
  const message = `${formatPath(path)} is written twice`;
  const fix = isMerged ? merge : 'remove one of the two';
  return { ...placeOfKey(second), path: formatPath(path), message, fix, breaksStructure };
}

/** The key at `offset`, and the pairs of its map with that key, up to its own. */
function duplicateAt(document: Document.Parsed, offset: number): { path: SpecPath; pairs: Pair[] } | undefined {
  let found: ReturnType<typeof duplicateAt>;
  visit(document, {
    Pair(index, pair, ancestors) {
      const [{ key }, map] = [pair, ancestors.at(-1)];
      if (!isScalar(key) || key.range?.[0] !== offset || !isMap(map)) return undefined;
      const before = map.items.slice(0, Number(index) + 1);
      const pairs = before.filter((other) => isScalar(other.key) && other.key.value === key.value);
      found = { path: pathOfPair(pair, ancestors), pairs };
      return visit.BREAK;
    },
  });
  return found;
}

function lowerFirst(text: string): string {
  return text.charAt(0).toLowerCase() + text.slice(1);
}
