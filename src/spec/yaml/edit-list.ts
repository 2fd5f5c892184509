// Adds and removes entries of a list in a user's cluster.yaml. Keeps all other lines as they are.

import { isDeepStrictEqual } from 'node:util';
import { isCollection, isPair, isSeq, type Node, parseDocument, type YAMLSeq } from 'yaml';
import { QuorateError } from '../../core/errors.ts';
import { quoteAmbiguousStrings, stripTrailingDocumentMarker, writeYaml } from '../../core/formats/yaml.ts';
import { formatPath, type SpecPath } from '../problem.ts';
import { insertLines, isFlowStyle, lineStart, normalizeLineEndings, parseYamlData } from './edit.ts';

/** Adds an entry below the entry at `after`, in the same style: flow or block. */
export function withEntry(text: string, path: SpecPath, after: number, value: unknown): string {
  return withChange(text, path, (entries) => entries.splice(after + 1, 0, value), {
    lines: (source, list) => {
      const neighbour = list.items[after] as Node;
      const start = list.range?.[0] ?? 0;
      const indent = ' '.repeat(start - lineStart(source.slice(0, start)));
      const yaml = isFlowStyle(neighbour) ? `- ${writeYaml(value, { flow: true })}` : writeYaml([value]);
      return insertLines(text, { at: lineAfter(source, neighbour), indent }, yaml);
    },
    layout: (list, createNode) => list.items.splice(after + 1, 0, createNode(value)),
  });
}

/** Throws SPEC_INVALID if other lines refer to the entry. */
export function withoutEntry(text: string, path: SpecPath, index: number): string {
  return withChange(text, path, (entries) => entries.splice(index, 1), {
    lines: (source, list) => {
      const entry = list.items[index] as Node;
      return text.slice(0, lineStart(source.slice(0, entry.range?.[0] ?? 0))) + text.slice(lineAfter(source, entry));
    },
    layout: (list) => list.items.splice(index, 1),
  });
}

interface Ways {
  /** Changes only the lines of the entry. */
  readonly lines: (source: string, list: YAMLSeq) => string;
  /** The last resort: reformats the whole file with the parser's layout. */
  readonly layout: (list: YAMLSeq, createNode: (value: unknown) => Node) => unknown;
}

function withChange(text: string, path: SpecPath, change: (entries: unknown[]) => unknown, ways: Ways): string {
  const source = normalizeLineEndings(text);
  const document = parseDocument(stripTrailingDocumentMarker(source));
  const list = document.getIn(path, true);
  if (!isSeq(list)) throw new QuorateError('SPEC_INVALID', `${formatPath(path)} is not a list`);
  const wanted = parseYamlData(text);
  change(entriesAt(wanted, path));
  const result = isFlowStyle(list) ? '' : ways.lines(source, list);
  if (hasData(result, wanted)) return result;
  ways.layout(list, (value) => {
    const node = document.createNode(value) as Node;
    quoteAmbiguousStrings(node);
    return node;
  });
  const whole = layoutOf(() => document.toString({ lineWidth: 0 }));
  if (hasData(whole, wanted)) return whole;
  throw new QuorateError('SPEC_INVALID', `other lines refer to an entry of ${formatPath(path)} that must be removed`, {
    hint: 'replace the *alias with its value, then run the same command again',
  });
}

function entriesAt(data: unknown, path: SpecPath): unknown[] {
  return path.reduce((value, key) => (value as Record<string | number, unknown>)[key], data) as unknown[];
}

/** The parser throws when an alias has lost its anchor. */
function layoutOf(write: () => string): string {
  try {
    return write();
  } catch {
    return '';
  }
}

function hasData(text: string, wanted: unknown): boolean {
  try {
    return isDeepStrictEqual(parseYamlData(text), wanted);
  } catch {
    return false;
  }
}

/** Where the line after a node begins. */
function lineAfter(source: string, node: Node): number {
  const end = source.slice(0, lastOf(node).range?.[1] ?? 0).trimEnd().length;
  const lineEnd = source.indexOf('\n', end);
  return lineEnd < 0 ? source.length : lineEnd + 1;
}

/** The range of a map or list on several lines can include comments below it. */
function lastOf(node: Node): Node {
  const item = isCollection(node) && !isFlowStyle(node) ? node.items.at(-1) : undefined;
  const last = isPair(item) ? (item.value ?? item.key) : item;
  return last === undefined || last === null ? node : lastOf(last as Node);
}
