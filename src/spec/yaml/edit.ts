// Writes values into a user's cluster.yaml. Keeps everything else: comments, line ends, links, owner, permissions.

import { isDeepStrictEqual } from 'node:util';
import {
  type Alias,
  CST,
  type Document,
  isCollection,
  isMap,
  Lexer,
  type Node,
  parseDocument,
  visit,
  type YAMLMap,
} from 'yaml';
import { replaceUserFile } from '../../core/files/atomic-file.ts';
import { FILE_LIMITS } from '../../core/files/limits.ts';
import { decodeText, readUserFile } from '../../core/files/user-file.ts';
import { ALL_ALIASES, readYaml, targetOf } from '../../core/formats/read-yaml.ts';
import { quoteAmbiguousStrings, stripTrailingDocumentMarker, writeYaml } from '../../core/formats/yaml.ts';
import type { SpecPath } from '../problem.ts';
import { nodeAt } from './nodes.ts';
import { deepMerge, isMap as isFields, nestAtPath, ownValue } from './values.ts';

export interface Edit {
  readonly path: SpecPath;
  readonly value: unknown;
}

export function editSpecFile(file: string, edits: readonly Edit[]): Promise<void> {
  return rewriteSpecFile(file, (text) => withValues(text, edits));
}

export async function rewriteSpecFile(file: string, change: (text: string) => string): Promise<void> {
  const stored = await readUserFile(file, FILE_LIMITS.cluster);
  const text = decodeText(stored, file);
  const changed = change(text);
  const byteOrderMark = stored.subarray(0, stored.length - Buffer.byteLength(text));
  if (changed !== text) await replaceUserFile(file, Buffer.concat([byteOrderMark, Buffer.from(changed)]));
}

export function rewriteKubernetesVersion(file: string, version: string): Promise<void> {
  return editSpecFile(file, [{ path: ['spec', 'kubernetesVersion'], value: version }]);
}

/** Only these values change, also where anchors share them, and all comments stay. */
export function withValues(text: string, edits: readonly Edit[]): string {
  return edits.reduce((before, edit) => {
    const own = withoutSharing(before, edit.path);
    return withComments(before, withValue(own, withInherited(own, edit)), edit.path);
  }, text);
}

/** Expands aliases on the path to a value, and aliases that would change with the value. */
function withoutSharing(text: string, path: SpecPath): string {
  const [document] = readYaml(normalizeLineEndings(text), FILE_LIMITS.cluster).documents;
  const way = path.map((_key, index) => document.getIn(path.slice(0, index + 1), true));
  const changing = new Set<unknown>(way);
  const last = way.at(-1);
  if (isCollection(last)) visit(last, { Node: (_key, node) => void changing.add(node) });
  let shared: Alias | undefined;
  visit(document, {
    Alias: (_key, alias) => {
      if (!way.slice(0, -1).includes(alias) && !changing.has(targetOf(alias, document))) return undefined;
      shared = alias;
      return visit.BREAK;
    },
  });
  if (!shared?.range) return text;
  return withoutSharing(
    replaced(text, shared.range, shared.resolve(document)?.toJS(document, ALL_ALIASES), true),
    path,
  );
}

/** A new map would hide the map that `<<` merges in, so it gets a copy of the merged fields. */
function withInherited(text: string, { path, value }: Edit): Edit {
  const document = parseDocument(normalizeLineEndings(text));
  const depth = path.findIndex((_key, index) => !document.hasIn(path.slice(0, index + 1))) + 1;
  const inherited = depth > 0 && depth < path.length ? valueAt(text, path.slice(0, depth)) : undefined;
  if (!isFields(inherited)) return { path, value };
  return { path: path.slice(0, depth), value: deepMerge(inherited, nestAtPath(path.slice(depth), value)) };
}

/** Comments inside a replaced value move above the new value. */
function withComments(before: string, after: string, path: SpecPath): string {
  const kept = commentsOf(after);
  const lost = commentsOf(before).filter(
    (one) => !kept.includes(one) || kept.splice(kept.indexOf(one), 1).length === 0,
  );
  if (lost.length === 0) return after;
  const { key, node } = nodeAt(parseDocument(normalizeLineEndings(after)), path);
  const at = lineStart(after.slice(0, (key ?? node)?.range?.[0] ?? 0));
  return insertLines(after, { at, indent: /^ */.exec(after.slice(at))?.[0] ?? '' }, lost.join('\n'));
}

export function commentsOf(text: string): string[] {
  return [...new Lexer().lex(normalizeLineEndings(text))].filter(isComment).map((one) => one.trim());
}

/** The lexer emits a marker before a scalar, which may also begin with #. */
const isComment = (token: string, index: number, all: readonly string[]) =>
  token.startsWith('#') && all[index - 1] !== CST.SCALAR;

function withValue(text: string, { path, value }: Edit): string {
  const source = normalizeLineEndings(text);
  const document = parseDocument(stripTrailingDocumentMarker(source));
  // `kubelet:` without a value.
  const bare = path.findIndex((_key, index) => index > 0 && document.getIn(path.slice(0, index)) === null);
  if (bare > 0) return withValue(text, { path: path.slice(0, bare), value: nestAtPath(path.slice(bare), value) });
  const node = document.getIn(path, true) as Node | undefined;
  const inBraces = path.findIndex((_key, index) => isFlowStyle(document.getIn(path.slice(0, index), true)));
  const place = node === undefined && inBraces < 0 ? placeFor(source, document, path) : undefined;
  const wanted = document.createNode(value) as Node;
  quoteAmbiguousStrings(wanted);
  document.setIn(path, wanted);
  const whole = document.toString({ lineWidth: 0 });
  const changed = () => {
    if (node !== undefined)
      return node.range ? replaced(text, node.range, value, isFlowStyle(node) || !isCollection(node)) : '';
    if (place !== undefined) return insertLines(text, place, writeYaml(nestAtPath(path.slice(place.depth), value)));
    const braces = document.getIn(path.slice(0, inBraces), true) as YAMLMap | undefined;
    return braces?.range ? replaced(text, braces.range, braces.toJS(document, ALL_ALIASES), true) : '';
  };
  const result = changed();
  // The whole file in the parser's own layout is the last resort.
  return isDeepStrictEqual(parseYamlData(result), parseYamlData(whole)) ? result : whole.replaceAll('\n', endOf(text));
}

/** The parser does not recognize CR line endings. Replacing them keeps all offsets. */
export const normalizeLineEndings = (text: string) => text.replace(/\r(?!\n)/g, '\n');

/** In flow style: braces or brackets. */
export const isFlowStyle = (node: unknown) => isCollection(node) && node.flow === true;

/** `isInline`: on one line, in braces or brackets. */
function replaced(text: string, [start, end]: readonly number[], value: unknown, isInline: boolean): string {
  const before = text.slice(0, start);
  const indent = `${endOf(text)}${' '.repeat((start ?? 0) - lineStart(before))}`;
  const yaml = writeYaml(value, { flow: isInline }).trimEnd().replaceAll('\n', indent);
  // The range of a map or list on several lines includes the end of its last line.
  return before + yaml + text.slice(before.length + text.slice(start, end).trimEnd().length);
}

export const lineStart = (text: string) => Math.max(text.lastIndexOf('\n'), text.lastIndexOf('\r')) + 1;

/** The line ending that the file uses. */
const endOf = (text: string) => /\r\n?|\n/.exec(text)?.[0] ?? '\n';

interface Place {
  readonly at: number;
  readonly indent: string;
  /** How much of the path is in the file. */
  readonly depth: number;
}

/** The line below the map that a value belongs to; undefined if the map is empty. */
function placeFor(source: string, document: Document.Parsed, path: SpecPath): Place | undefined {
  const depth = path.findLastIndex((_key, index) => isMap(document.getIn(path.slice(0, index), true)));
  const map = document.getIn(path.slice(0, depth), true);
  const last = isMap(map) ? map.items.at(-1) : undefined;
  if (!isMap(map) || last === undefined || map.has(path[depth])) return undefined;
  const [start, end] = [map.range?.[0] ?? 0, ((last.value ?? last.key) as Node).range?.[1] ?? 0];
  const lineEnd = source.indexOf('\n', source.slice(0, end).trimEnd().length);
  const column = start - lineStart(source.slice(0, start));
  return { at: lineEnd < 0 ? source.length : lineEnd + 1, indent: ' '.repeat(column), depth };
}

export function insertLines(text: string, { at, indent }: Pick<Place, 'at' | 'indent'>, yaml: string): string {
  const end = endOf(text);
  const lines = yaml.trimEnd().split('\n');
  const added = lines.map((line) => `${indent}${line}${end}`).join('');
  const isLineOpen = at > 0 && !/[\r\n]/.test(text[at - 1] ?? '');
  return `${text.slice(0, at)}${isLineOpen ? end : ''}${added}${text.slice(at)}`;
}

export function parseYamlData(text: string): unknown {
  const source = normalizeLineEndings(text);
  const [document, second] = readYaml(source, FILE_LIMITS.cluster, { uniqueKeys: true }).documents;
  return document.errors.length === 0 && second === undefined ? document.toJS(ALL_ALIASES) : undefined;
}

/** Undefined if the path is not in the file. */
export function valueAt(text: string, path: SpecPath): unknown {
  return ownValue(parseYamlData(text), path);
}
