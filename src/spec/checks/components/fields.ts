// Checks fields of Kubernetes' configuration types: unknown fields, fields that quorate sets, and wrong types.
import { isDeepStrictEqual } from 'node:util';
import { assignment, parseKeyValuePairs, removalFix, valuesByName, withDroppedFields } from '../../mistakes/fixes.ts';
import { didYouMean } from '../../mistakes/suggest.ts';
import { formatPath, invalid, type SpecFinding, type SpecPath } from '../../problem.ts';
import { choiceRule, describeValue } from '../../shape.ts';
import { kindNamed } from '../../upstream/kinds.ts';
import { fieldOfFlag, flagAsField, readFlagValue } from '../../upstream/kubelet-flags.ts';
import { findEntry, namesIn, UPSTREAM } from '../../upstream/table.ts';
import { deepMerge, type Fields, isMap, isScalar, nestAtPath } from '../../yaml/values.ts';
import type { OwnedNames, OwnedSetting } from './owned.ts';

interface Place {
  readonly path: SpecPath;
  readonly minor: number;
  /** Keyed by dotted path below the top-level type. */
  readonly owned?: OwnedNames;
  readonly inner?: string;
  /** Kubernetes serialises unset fields of this type as null. */
  readonly hasNulls?: boolean;
}

/** `kind` as in the table: `int`, `list text`, `KubeletConfiguration`. */
export function* checkValue(value: unknown, kind: string, place: Place): Iterable<SpecFinding> {
  const [, collection, item = ''] = /^(list|map) (.+)$/.exec(kind) ?? [];
  const { path, minor } = place;
  if (kind === 'any' || (value === null && place.hasNulls && place.inner !== undefined)) return;
  // Interprets the value in the syntax of the field's flag.
  const asFlag = () => (isScalar(value) ? readFlagValue(kind, [String(value)]) : undefined);
  if (collection === 'list') {
    if (!Array.isArray(value))
      yield wrongType(value, 'a list', path, asFlag() ?? (value === null ? undefined : [value]));
    else for (const [index, entry] of value.entries()) yield* checkValue(entry, item, below(place, index));
  } else if (collection === 'map') {
    if (!isMap(value)) yield wrongType(value, 'a map', path, asFlag() ?? listAsMap(value, kind));
    else for (const [key, entry] of Object.entries(value)) yield* checkValue(entry, item, below(place, key));
  } else if (Object.hasOwn(UPSTREAM.types, kind)) {
    if (isMap(value)) yield* checkFields(value, kind, place);
    else yield wrongType(value, `a map with fields of ${kind}`, path);
  } else if (Object.hasOwn(UPSTREAM.enums, kind)) {
    const known = namesIn(UPSTREAM.enums[kind], minor);
    // Go reads an empty text as the default.
    if (value === '' || known.includes(String(value))) return;
    const message = `${formatPath(path)} must be one of ${known.join(', ')}, not ${describeValue(value)}`;
    yield invalid(path, message, choiceRule(value, known));
  } else yield* checkScalar(value, kind, path);
}

/** Converts `[cpu=1, memory=1Gi]` to a map, unless a key occurs twice. */
function listAsMap(value: unknown, kind: string): unknown {
  const isTexts = Array.isArray(value) && value.every(isScalar);
  const map = isTexts ? readFlagValue(kind, value.map(String)) : undefined;
  return isTexts && isMap(map) && Object.keys(map).length >= value.length ? map : undefined;
}

function* checkScalar(value: unknown, name: string, path: SpecPath): Iterable<SpecFinding> {
  const kind = kindNamed(name);
  if (kind === undefined || kind.accepts(value)) return;
  const meant = isScalar(value) ? kind.repair?.(String(value)) : undefined;
  yield wrongType(value, kind.what, path, meant);
}

export function wrongType(value: unknown, what: string, path: SpecPath, meant?: unknown): SpecFinding {
  const found =
    typeof value === 'number' || typeof value === 'boolean' ? `the ${typeof value} ${value}` : describeValue(value);
  return invalid(
    path,
    `${formatPath(path)} must be ${what}, not ${found}`,
    meant === undefined ? `write ${what}` : `write: ${assignment(path, meant)}`,
  );
}

function* checkFields(value: Readonly<Record<string, unknown>>, type: string, place: Place): Iterable<SpecFinding> {
  const { minor, owned = {}, inner = '' } = place;
  for (const [name, field] of Object.entries(value)) {
    const at = { ...below(place, name), inner: inner === '' ? name : `${inner}.${name}` };
    const own = Object.hasOwn(owned, at.inner) ? owned[at.inner] : undefined;
    const { kind, absence } = findEntry(UPSTREAM.types[type], name, minor);
    if (own !== undefined) {
      const message = `quorate sets ${formatPath(at.path)} itself: ${own.why}`;
      yield invalid(at.path, message, ownedSettingFix(own, field), { at: 'key' });
    } else if (kind !== undefined) yield* checkValue(field, kind, at);
    else if (absence !== undefined) {
      yield invalid(at.path, `${name} of ${type} ${absence}, and the cluster has v1.${minor}`, removalFix(field), {
        at: 'key',
      });
    } else {
      const fix = asFields(value, name, type, place) ?? fixOf(value, name, type, minor);
      yield invalid(at.path, `${type} v1.${minor} has no field ${name}`, fix, { at: 'key' });
    }
  }
}

/** The fix for a flag or field that quorate sets itself. */
export function ownedSettingFix({ instead = 'remove it' }: OwnedSetting, value: unknown): string {
  // kubeadm writes fields that are not set as empty.
  if (value === '' || value === null) return 'remove it';
  if (instead.includes('VALUE')) return instead.replace('VALUE', () => assignment([], value));
  const fields = isMap(value) ? Object.keys(value) : [];
  return fields.length === 0 ? instead : `${instead}; this applies to ${fields.join(', ')}`;
}

const SHOWN = 12;

function fixOf(fields: Fields, name: string, type: string, minor: number): string {
  const value = fields[name];
  const known = namesIn(UPSTREAM.types[type], minor);
  const free = known.filter((candidate) => !Object.hasOwn(fields, candidate));
  const flag = flagAsField(name, value, type, minor);
  if ('path' in flag) {
    const [top = '', ...inner] = flag.path;
    if (!free.includes(top)) return `it is ${flag.path.join('.')}: merge it into ${top}, which is already set`;
    if (inner.length === 0 && flag.value === value) return `did you mean ${top}?`;
    return `write instead: ${assignment([top], inner.length === 0 ? flag.value : nestAtPath(inner, flag.value))}`;
  }
  if (flag.isElsewhere) return `move it: ${flag.reason}`;
  const meant = fieldOfFlag(name, type, minor)?.path.join('.') ?? didYouMean(name, free);
  if (meant !== undefined) return `did you mean ${meant}?`;
  // For wrapper fields such as Talos' extraConfig.
  if (isMap(value) && Object.keys(value).some((key) => known.includes(key))) {
    return `move its fields (${Object.keys(value).join(', ')}) up by one level`;
  }
  return `${removalFix(value)}; ${type} accepts: ${free.slice(0, SHOWN).join(', ')}${free.length > SHOWN ? ' …' : ''}`;
}

/** Other tools take flags of the kubelet and kube-proxy: extraArgs, kubeletExtraArgs, extra_args, kubelet-arg. */
function asFields(fields: Fields, name: string, type: string, { path, minor, inner }: Place): string | undefined {
  const { [name]: written, ...others } = fields;
  const pairs = inner === undefined && /(?:args?|flags)$/i.test(name) ? parseKeyValuePairs(written) : undefined;
  if (pairs === undefined) return undefined;
  const lost: string[] = [];
  let result: Fields = others;
  for (const [flag, values] of valuesByName(pairs)) {
    const field = flagAsField(flag, values.length === 1 ? values[0] : values.flat(), type, minor);
    if ('reason' in field) {
      lost.push(`${assignment([flag], values.length === 1 ? values[0] : values)} (${field.reason})`);
      continue;
    }
    const next = deepMerge(result, nestAtPath(field.path, field.value));
    lost.push(...replacedIn(result, next).map((former) => `${former} (${flag} replaces it)`));
    if (!isMap(field.value) && !Array.isArray(field.value)) {
      lost.push(
        ...values
          .flat()
          .slice(0, -1)
          .map((value) => `${assignment([flag], value)} (a later value replaces it)`),
      );
    }
    result = next;
  }
  return withDroppedFields(`write its fields here: ${assignment(path, result)}`, lost);
}

function replacedIn(before: Fields, after: Fields): readonly string[] {
  return Object.entries(before).flatMap(([key, value]) => {
    const now = after[key];
    if (isMap(value) && isMap(now)) return replacedIn(value, now);
    return isDeepStrictEqual(value, now) ? [] : [assignment([key], value)];
  });
}

function below(place: Place, key: string | number): Place {
  return { ...place, path: [...place.path, key] };
}
