// Finds values in a YAML tree, through aliases and merged maps.

import {
  type Document,
  isAlias,
  isMap,
  isScalar,
  isSeq,
  type Node,
  type Pair,
  Scalar,
  visit,
  type YAMLMap,
} from 'yaml';
import { targetOf } from '../../core/formats/read-yaml.ts';
import type { SpecPath } from '../problem.ts';

/** A value, or its nearest parent in the file. */
interface Found {
  readonly node: Node | undefined;
  readonly key: Node | undefined;
  readonly depth: number;
}

export function nodeAt(document: Document.Parsed, path: SpecPath): Found {
  let found: Found = { node: document.contents ?? undefined, key: undefined, depth: 0 };
  for (const step of path) {
    const parent = resolved(document, found.node);
    if (isMap(parent)) {
      const pair = pairIn(document, parent, String(step));
      if (pair === undefined) return found;
      found = { node: (pair.value ?? undefined) as Node | undefined, key: pair.key as Node, depth: found.depth + 1 };
    } else if (isSeq(parent) && typeof step === 'number' && parent.items[step] !== undefined) {
      found = { node: parent.items[step] as Node, key: undefined, depth: found.depth + 1 };
    } else return found;
  }
  return found;
}

/** A value without quotes as it was written: 1.30, 007, null. */
export function plainTextAt(document: Document.Parsed, path: SpecPath): string | undefined {
  const { node, depth } = nodeAt(document, path);
  const scalar = resolved(document, node);
  return depth === path.length && isScalar(scalar) && scalar.type === Scalar.PLAIN ? scalar.source : undefined;
}

/** The last own field of that name, else a merged one (<<). */
function pairIn(document: Document.Parsed, map: YAMLMap, key: string): Pair | undefined {
  const own = map.items.findLast((item) => isScalar(item.key) && String(item.key.value) === key);
  if (own !== undefined) return own;
  return map.items
    .filter((item) => isMergeKey(item.key))
    .flatMap((pair) => mergedMaps(document, pair))
    .map((source) => pairIn(document, source, key))
    .find((pair) => pair !== undefined);
}

/** The maps that a `<<` names. */
export function mergedMaps(document: Document.Parsed, { value }: Pair): readonly YAMLMap[] {
  const source = resolved(document, value);
  return (isSeq(source) ? source.items.map((item) => resolved(document, item)) : [source]).filter(isMap);
}

export function resolved(document: Document.Parsed, node: unknown): unknown {
  return isAlias(node) ? targetOf(node, document) : node;
}

export function isMergeKey(key: unknown): boolean {
  return isScalar(key) && typeof key.value === 'symbol';
}

export function pathOfPair(pair: Pair, ancestors: readonly unknown[]): SpecPath {
  const chain = [...ancestors, pair];
  return chain.flatMap((entry, index): (string | number)[] => {
    const parent = chain[index - 1];
    if (isSeq(parent)) return [parent.items.indexOf(entry)];
    return isKeyed(entry) ? [String(entry.key.value)] : [];
  });
}

function isKeyed(entry: unknown): entry is { key: { value: unknown } } {
  return isScalar((entry as { key?: unknown } | null)?.key);
}

/** The first alias without an anchor, or the first merged value that is not a map. */
export function brokenAlias(
  document: Document.Parsed,
): { readonly range: Node['range']; readonly isMerge: boolean; readonly source: string } | undefined {
  let found: ReturnType<typeof brokenAlias>;
  visit(document, {
    Alias(_, alias) {
      if (targetOf(alias, document) !== undefined) return undefined;
      found = { range: alias.range, isMerge: false, source: alias.source };
      return visit.BREAK;
    },
    Pair(_, { key, value }) {
      const source = resolved(document, value);
      if (!isMergeKey(key) || source === undefined || isMap(source) || isSeq(source)) return undefined;
      found = { range: (value as Node | null)?.range, isMerge: true, source: '' };
      return visit.BREAK;
    },
  });
  return found;
}
