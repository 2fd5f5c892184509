// In braces, a comma ends a value: { ports: 80,443 } has the value 80, and the key 443 without a value.
import { isMap, isScalar, type Pair, Scalar } from 'yaml';
import { schemaAt } from '../json-schema.ts';
import { formatPath, invalid, mayBeSecret, misread, type SpecFinding, type SpecPath } from '../problem.ts';
import type { Written } from '../yaml/written.ts';

interface CutValue {
  readonly path: SpecPath;
  /** The value as its author meant it. */
  readonly text: string;
  /** The paths of the keys that its other parts became. */
  readonly parts: readonly SpecPath[];
}

/** Replaces the findings about the parts of such a value with one. If they are valid, the value is misread. */
export function attributeToCommas(
  written: readonly Written[],
  findings: readonly SpecFinding[],
): readonly SpecFinding[] {
  return written.flatMap(cutValues).reduce((rest, { path, text, parts }) => {
    const names = new Set([path, ...parts].map(formatPath));
    const isAbout = (finding: SpecFinding) => names.has(formatPath(finding.path));
    const report = rest.some((finding) => isAbout(finding) && finding.kind !== 'warning') ? invalid : misread;
    const message = `${formatPath(path)} ends at its first comma, because it is in braces`;
    const fix = mayBeSecret(path)
      ? 'put the value in quotes'
      : `put it in quotes: ${path.at(-1)}: ${JSON.stringify(text)}`;
    return [...rest.filter((finding) => !isAbout(finding)), report(path, message, fix)];
  }, findings);
}

const plain = (node: unknown): Scalar | undefined => (isScalar(node) && node.type === Scalar.PLAIN ? node : undefined);
const isPart = (pair: Pair): boolean => pair.value === null && plain(pair.key) !== undefined;

function cutValues({ path, node }: Written): readonly CutValue[] {
  if (!isMap(node) || !node.flow) return [];
  return node.items.flatMap(({ key, value }, index) => {
    const rest = node.items.slice(index + 1);
    const end = rest.findIndex((pair) => !isPart(pair));
    const parts = (end < 0 ? rest : rest.slice(0, end)).flatMap((pair) => plain(pair.key) ?? []);
    const first = plain(value);
    if (!first?.source || !isScalar(key) || parts.length === 0 || isField(path, first, parts)) return [];
    const text = [first, ...parts].map(({ source }) => source).join(',');
    return [{ path: [...path, String(key.value)], text, parts: parts.map((part) => [...path, String(part.value)]) }];
  });
}

/** In `{ a: 1, b:2 }` and `{ a: 1, local }`, the comma is meant, and the next field is incomplete. */
function isField(path: SpecPath, first: Scalar, [next]: readonly Scalar[]): boolean {
  const hasSpace = (next?.range?.[0] ?? 0) - (first.range?.[1] ?? 0) > 1;
  const isKnown = Object.hasOwn(schemaAt(path)?.properties ?? {}, next?.source ?? '');
  return isKnown || (hasSpace && /^[A-Za-z]\w*(?::|\s)/.test(next?.source ?? ''));
}
