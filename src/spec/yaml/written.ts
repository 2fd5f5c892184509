// The keys and values of cluster.yaml as they were written, through aliases and merged maps.

import { isDeepStrictEqual } from 'node:util';
import { type Document, isMap, isNode, isScalar, isSeq, type Node, type Pair, type YAMLMap } from 'yaml';
import { ALL_ALIASES } from '../../core/formats/read-yaml.ts';
import type { SpecPath } from '../problem.ts';
import { isMergeKey, mergedMaps, resolved } from './nodes.ts';

export interface Written {
  readonly path: SpecPath;
  readonly node: Node;
  /** Absent for an item of a list. */
  readonly key?: Node;
  /** A later `<<` has another value for this key. YAML keeps the first, and Kubernetes and Helm take the last. */
  readonly isMergedOver?: boolean;
}

/** Parents come first. Fields that begin with x- count only where an alias uses them. */
export function writtenValues(document: Document.Parsed): readonly Written[] {
  const all: Written[] = [];
  const add = (written: Written): void => {
    const { path } = written;
    if (path.length === 1 && String(path[0]).startsWith('x-')) return;
    all.push(written);
    for (const child of childrenOf(document, written)) add(child);
  };
  if (document.contents !== null) add({ path: [], node: document.contents });
  return all;
}

function childrenOf(document: Document.Parsed, { path, node }: Written): readonly Written[] {
  const nodeOf = (value: unknown) => [resolved(document, value)].find(isNode) ?? document.createNode(null);
  if (isSeq(node)) return node.items.map((item, index) => ({ path: [...path, index], node: nodeOf(item) }));
  if (!isMap(node)) return [];
  const [ours, theirs] = [pairsOf(document, node, false), pairsOf(document, node, true)];
  const dataOf = (pair?: Pair): unknown => nodeOf(pair?.value).toJS(document, ALL_ALIASES);
  return [...ours].map(([name, pair]) => ({
    path: [...path, name],
    node: nodeOf(pair.value),
    key: nodeOf(pair.key),
    isMergedOver: theirs.get(name) !== pair && !isDeepStrictEqual(dataOf(pair), dataOf(theirs.get(name))),
  }));
}

function pairsOf(document: Document.Parsed, map: YAMLMap, mergeWins: boolean): ReadonlyMap<string, Pair> {
  const pairs = new Map<string, Pair>();
  for (const pair of map.items) {
    if (!isMergeKey(pair.key)) {
      const key = resolved(document, pair.key);
      pairs.set(String(isScalar(key) ? (key.value ?? '') : key), pair);
      continue;
    }
    // In a list of maps, both readers prefer the first.
    const sources = mergedMaps(document, pair).toReversed();
    const merged = new Map(sources.flatMap((source) => [...pairsOf(document, source, mergeWins)]));
    for (const [name, one] of merged) if (mergeWins || !pairs.has(name)) pairs.set(name, one);
  }
  return pairs;
}
