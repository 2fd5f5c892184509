// First part of the checks: the type and form of every value. Translates zod's issues to messages with a fix.
import type * as z from 'zod';
import { findFieldPaths, schemaAt } from './json-schema.ts';
import { assignment, formatFix, formFix, removalFix, typeFix } from './mistakes/fixes.ts';
import { sameValue } from './mistakes/same-value.ts';
import { didYouMean } from './mistakes/suggest.ts';
import { DUAL_STACK_PATTERN } from './network/cidr.ts';
import { formatPath, invalid, mayBeSecret, type SpecFinding, type SpecPath, unsupported } from './problem.ts';
import { adoptedSchema, type ClusterFile, type ClusterInput, clusterSchema } from './schema.ts';
import { ADDRESS_PATTERNS, hasIPv6, IPV6_UNSUPPORTED } from './syntax.ts';
import type { SpecDocument } from './yaml/document.ts';
import { isMap, ownValue } from './yaml/values.ts';

/** undefined: not written. null: written, but invalid, which was already reported. */
export type Draft<T> = T extends readonly (infer Item)[]
  ? readonly Draft<Item>[] | null | undefined
  : T extends object
    ? { readonly [Key in keyof T]?: Draft<T[Key]> } | null | undefined
    : T | null | undefined;

export type ClusterDraft = Draft<ClusterInput>;

interface Shape {
  readonly findings: readonly ShapeFinding[];
  /** The usable part of the file. */
  readonly draft: ClusterDraft;
  /** Only if the shape is right. */
  readonly file?: ClusterFile;
}

type Source = Pick<SpecDocument, 'value' | 'written'>;

export function checkSchema(source: Source): Shape {
  const { value } = source;
  if (value === null || value === undefined) {
    const finding = invalid([], 'the file is empty', 'write one with: quorate init');
    return { findings: [finding], draft: {} };
  }
  const result = (ownValue(value, ['spec', 'adopted']) === undefined ? clusterSchema : adoptedSchema).safeParse(value);
  if (result.success) return { findings: [], draft: value as ClusterDraft, file: result.data };
  const { issues } = result.error;
  const findings = issues.flatMap((issue) => findingsOf(issue, source));
  const meant = findings.flatMap((finding) => (finding.meant === undefined ? [] : [finding.meant]));
  const misspelt = new Set(meant.map(formatPath));
  return {
    findings: findings.filter(({ isMissing, path }) => !isMissing || !misspelt.has(formatPath(path))),
    draft: prune(value, issues, meant) as ClusterDraft,
  };
}

type Issue = z.core.$ZodIssue;

export interface ShapeFinding extends SpecFinding {
  /** A key in the wrong place, or a map or list where none belongs, or the reverse. */
  readonly isLayout?: boolean;
  readonly isMissing?: boolean;
  /** The intended path of a misspelt key, so that the key is not also reported as missing. */
  readonly meant?: SpecPath;
}

/** Replaces reported values by null, so that other checks need not look at types, and miss no misspelt key. */
function prune(value: unknown, issues: readonly Issue[], meant: readonly SpecPath[]): unknown {
  const root: { value: unknown } = { value: structuredClone(value) };
  const wrong = issues.filter(({ code }) => code !== 'unrecognized_keys').map(({ path }) => path as SpecPath);
  const isWritten = (path: SpecPath) => ownValue(value, path) !== undefined;
  for (const path of [...wrong.filter(isWritten), ...meant.filter((one) => !isWritten(one))]) {
    const parent = ownValue(root, ['value', ...path].slice(0, -1));
    if (typeof parent === 'object' && parent !== null)
      (parent as Record<string | number, unknown>)[path.at(-1) ?? 'value'] = null;
  }
  return root.value;
}

function findingsOf(issue: Issue, source: Source): ShapeFinding[] {
  const path = issue.path as SpecPath;
  const root = source.value;
  if (issue.code === 'unrecognized_keys')
    return issue.keys.map((key) => ({ ...unknownKey([...path, key], root), isLayout: true }));
  const value = ownValue(root, path);
  if (value === undefined) return [missing(path)];
  const name = path.length === 0 ? 'the document' : formatPath(path);
  // The messages below quote the value, which can be secret.
  if (path[1] === 'hostFiles' && path[3] === 'content')
    return [invalid(path, `${name} must be a string`, 'put it in quotes, or indent it below content: |')];
  if (mayBeSecret(path) && typeof value === 'string')
    return [
      invalid(path, `${name} must be a map, not text`, 'remove the | or the quotes, or name a file in valuesFiles'),
    ];
  if (ADDRESS_PATTERNS.has(schemaAt(path)?.pattern ?? '') && hasIPv6(String(value))) {
    return [
      unsupported(path, `${name} ${formatValue(value)} is IPv6, ${IPV6_UNSUPPORTED}`, formatFix(path, String(value))),
    ];
  }
  if (schemaAt(path)?.pattern === DUAL_STACK_PATTERN.source && hasIPv6(String(value)) && !String(value).includes('.')) {
    const pair = `${schemaAt(path)?.default},${String(value)}`;
    const message = `${name} has no IPv4 network, and IPv6-only clusters are not supported`;
    return [unsupported(path, message, `for dual stack, write: ${path.at(-1)}: "${pair}"`)];
  }
  const malformed = () => [invalid(path, `${name} ${formatValue(value)} ${issue.message}`, formatFix(path, value))];
  switch (issue.code) {
    case 'invalid_type':
      // For a fraction, zod reports only the whole number among the allowed types. Its message names all of them.
      if (issue.expected === 'int' && schemaAt(path)?.anyOf !== undefined) return malformed();
      return [typeProblem(path, name, issue.expected, value, source.written(path))];
    case 'invalid_value': {
      const values = issue.values.map(String);
      const what = values.length === 1 ? `must be ${values[0]}` : `must be one of ${values.join(', ')}`;
      return [invalid(path, `${name} ${what}, not ${describeValue(value)}`, choiceFix(path, value, values))];
    }
    case 'too_small':
      return [invalid(path, `${name} ${formatValue(value)} is ${tooSmall(issue)}`, formFix(path, value))];
    case 'too_big':
      return [invalid(path, `${name} ${formatValue(value)} is more than ${issue.maximum}`, formFix(path, value))];
    default:
      return malformed();
  }
}

/** Suggesting the first allowed value is unsafe: it could be the Pod Security level `privileged`. */
function choiceFix(path: SpecPath, value: unknown, values: readonly string[]): string {
  const same = values.length === 1 ? values[0] : sameValue(path, value);
  return same === undefined ? choiceRule(value, values) : `write: ${assignment(path, same)}`;
}

/** For a word that is not among the allowed ones. */
export function choiceRule(value: unknown, values: readonly string[]): string {
  const meant = didYouMean(String(value), values);
  return meant === undefined ? `write one of: ${values.join(', ')}` : `did you mean the value ${meant}?`;
}

function tooSmall(issue: Extract<Issue, { code: 'too_small' }>): string {
  if (issue.origin === 'string') return 'empty';
  return issue.inclusive === false ? `not more than ${issue.minimum}` : `less than ${issue.minimum}`;
}

function unknownKey(path: SpecPath, root: unknown): ShapeFinding {
  const parent = path.slice(0, -1);
  const known = Object.keys(schemaAt(parent)?.properties ?? {});
  const present = new Set(Object.keys((ownValue(root, parent) as object | undefined) ?? {}));
  const key = String(path.at(-1));
  const message = `${formatPath(path)} is not a field of quorate/v1alpha1`;
  // Other tools have some fields of spec elsewhere.
  if (parent.length > 1 && Object.hasOwn(schemaAt(['spec'])?.properties ?? {}, key)) {
    return invalid(path, message, `move it to spec.${key}`, { at: 'key' });
  }
  const free = known.filter((name) => !present.has(name));
  const meant = didYouMean(key, free) ?? didYouMean(key, known);
  const value = ownValue(root, path);
  const moved = meant === undefined ? moveFix(path, value, known) : undefined;
  if (moved !== undefined) return invalid(path, message, moved, { at: 'key' });
  const where = parent.length === 0 ? 'the top of the file' : formatPath(parent);
  const fix =
    meant === undefined ? `${removalFix(value)}; ${where} accepts: ${known.join(', ')}` : `did you mean ${meant}?`;
  const finding = invalid(path, message, fix, { at: 'key' });
  return meant === undefined ? finding : { ...finding, meant: [...parent, meant] };
}

/** For a field at the wrong depth, as after a slip in the indentation, or kubeadm's etcd.local.extraArgs. */
function moveFix(path: SpecPath, value: unknown, known: readonly string[]): string | undefined {
  const fields = isMap(value) ? Object.keys(value) : [];
  if (fields.some((field) => known.includes(field)) && schemaAt(['spec', ...path.slice(-1)]) === undefined) {
    return `move its fields (${fields.join(', ')}) up into ${formatPath(path.slice(0, -1)) || 'the top of the file'}`;
  }
  // A namespace or a label of the cluster is not that of one add-on or machine.
  const fits = (place: string) => path[0] !== 'metadata' || !place.includes('[]');
  const places = findFieldPaths(String(path.at(-1))).filter(fits);
  return places.length === 0 ? undefined : `move it to ${places.slice(0, 4).join(' or ')}`;
}

function missing(path: SpecPath): ShapeFinding {
  const example = schemaAt(path)?.examples?.[0];
  const fix = example === undefined ? `add ${String(path.at(-1))}` : `add, for example: ${assignment(path, example)}`;
  return { ...invalid(path, `${formatPath(path)} is missing`, fix), isMissing: true };
}

function typeProblem(path: SpecPath, name: string, expected: string, value: unknown, written?: string): ShapeFinding {
  const isPlain = typeof value === 'number' || typeof value === 'boolean';
  const found = isPlain ? `the ${typeof value} ${written ?? value}` : describeValue(value);
  const isLayout = typeof value === 'object' || ['object', 'record', 'array'].includes(expected);
  const message = `${name} must be ${article(expected)}, not ${found}`;
  return { ...invalid(path, message, typeFix(path, value, written)), isLayout };
}

const ARTICLES: Readonly<Record<string, string>> = {
  string: 'a string',
  int: 'a whole number',
  number: 'a number',
  object: 'a map',
  record: 'a map',
  array: 'a list',
  boolean: 'true or false',
};

function article(type: string): string {
  return ARTICLES[type] ?? type;
}

export function describeValue(value: unknown): string {
  if (value === null) return 'empty';
  if (Array.isArray(value)) return 'a list';
  if (typeof value === 'object') return 'a map';
  return formatValue(value);
}

/** Formats a value for messages: strings are quoted, and long strings are truncated. */
export function formatValue(value: unknown): string {
  const text = typeof value === 'string' ? JSON.stringify(value) : String(value);
  return text.length <= 80 ? text : `${text.slice(0, 77)}...`;
}
