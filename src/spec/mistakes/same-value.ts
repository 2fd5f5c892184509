// Spells a value as its field needs it: 1h30m as 90m. It never guesses a unit, a scheme or another word.
import { type JsonSchema, schemaAt } from '../json-schema.ts';
import type { SpecPath } from '../problem.ts';
import { kindNamed } from '../upstream/kinds.ts';
import { isMap, isScalar } from '../yaml/values.ts';

/** `written` is a value without quotes as in the file. Undefined if the field accepts no spelling. */
export function sameValue(path: SpecPath, value: unknown, written?: string): unknown {
  return respell(schemaAt(path), String(path.findLast((step) => typeof step === 'string')), written ?? value);
}

function respell(schema: JsonSchema | undefined, key: string, value: unknown): unknown {
  if (schema === undefined) return undefined;
  return [...respellings(schema, key, value)].find((one) => one !== undefined && fits(schema, one));
}

function* respellings(schema: JsonSchema, key: string, value: unknown): Iterable<unknown> {
  for (const choice of schema.anyOf ?? []) yield respell(choice, key, value);
  if (Array.isArray(value) && value.length === 1 && isScalar(value[0])) yield respell(schema, key, value[0]);
  if (isMap(value) && Object.keys(value).join() === 'enabled' && isScalar(value.enabled))
    yield respell(schema, key, value.enabled);
  if (!isScalar(value)) return;
  const text = String(value).trim();
  if (schema.type === 'boolean') yield booleanOf(text);
  if (schema.type === 'integer' || schema.type === 'number') yield numberOf(key, text);
  if (schema.type === 'string') yield* spellings(schema, key, text);
  if (schema.type === 'object') yield* [{ enabled: booleanOf(text) }, SHORT_FORMS[key]?.(text)];
  if (schema.type === 'array') yield text.split(/[\s,]+/).map((part) => respell(schema.items, key, part));
}

function fits(schema: JsonSchema, value: unknown): boolean {
  const { type, anyOf, items = {}, properties = {}, required = [], pattern = '', minLength = 0 } = schema;
  const { minimum = -Infinity, exclusiveMinimum = -Infinity, maximum = Infinity } = schema;
  if (anyOf !== undefined) return anyOf.some((choice) => fits(choice, value));
  if (typeof value === 'string') {
    const isListed = schema.enum?.includes(value) ?? (schema.const ?? value) === value;
    return type === 'string' && isListed && value.length >= minLength && new RegExp(pattern).test(value);
  }
  if (typeof value === 'number') {
    const isWhole = type === 'integer' && Number.isInteger(value);
    return (type === 'number' || isWhole) && value >= minimum && value > exclusiveMinimum && value <= maximum;
  }
  if (Array.isArray(value)) return type === 'array' && value.every((item) => fits(items, item));
  if (!isMap(value)) return type === typeof value;
  const hasField = ([name, field]: [string, unknown]) => fits(properties[name] ?? {}, field);
  return type === 'object' && required.every((name) => name in value) && Object.entries(value).every(hasField);
}

const booleanOf = (text: string): unknown => kindNamed('bool')?.repair?.(text);

function numberOf(key: string, text: string): number | undefined {
  const plain = text.replace(/(?<=\d)_(?=\d)/g, '');
  const seconds = secondsOf(plain);
  if (seconds !== undefined && /(?:Seconds|Ms)$/.test(key)) return key.endsWith('Ms') ? seconds * 1000 : seconds;
  if (key === 'cpus' && /^\d+m$/.test(plain)) return Number.parseInt(plain, 10) / 1000;
  const digits = /asn$/i.test(key) ? plain.replace(/^AS ?(?=\d+$)/i, '') : plain;
  return /^\d+(?:\.\d+)?$/.test(digits) ? Number(digits) : undefined;
}

const UNITS: readonly (readonly [letter: string, words: RegExp, seconds: number])[] = [
  ['w', /^(?:w|weeks?)$/i, 604_800],
  ['d', /^(?:d|days?)$/i, 86_400],
  ['h', /^(?:h|hrs?|hours?)$/i, 3600],
  ['m', /^(?:m|[Mm]ins?|[Mm]inutes?)$/, 60],
  ['s', /^(?:s|secs?|seconds?)$/i, 1],
  ['ms', /^ms$/, 0.001],
];

/** Of 90s, 1h30m or 5 minutes. */
function secondsOf(text: string): number | undefined {
  const parts = [...text.matchAll(/(\d+(?:\.\d+)?) ?([a-z]+) ?/gi)];
  const unit = (word = '') => UNITS.find(([, words]) => words.test(word))?.[2] ?? Number.NaN;
  const seconds = parts.reduce((sum, [, amount, word]) => sum + Number(amount) * unit(word), 0);
  return text !== '' && parts.map(([whole]) => whole).join('') === text && !Number.isNaN(seconds) ? seconds : undefined;
}

function* spellings(schema: JsonSchema, key: string, text: string): Iterable<string | undefined> {
  if (key === 'mode') return yield modeOf(text);
  // A capital M can be a month, or megabytes.
  if (/^\d+M$/.test(text)) return;
  yield text;
  yield schema.enum?.find((choice) => choice.toLowerCase() === text.toLowerCase());
  yield text.replace(/(?<=[^/])\/+$/, '');
  yield text.replace(/^([\d.]+) ?([mg])ib?$/i, (_, amount, unit: string) => `${amount}${unit.toUpperCase()}i`);
  // As in bytes.ts: nobody means thousandths of a byte.
  if (key === 'memoryLimit') yield text.replace(/^(\d+)m$/, '$1Mi');
  const seconds = secondsOf(text);
  if (seconds === undefined) return;
  yield text.toLowerCase().replace(/^(\d+) ?([wdhs]|m(?!s))[a-z]*$/, '$1$2');
  yield* UNITS.map(([letter, , size]) => `${seconds / size}${letter}`);
}

/** The owner can read, and nobody has a permission that the class before lacks. */
function isUsual(mode: number): boolean {
  const [owner, group, others] = [mode >> 6, (mode >> 3) & 7, mode & 7];
  return owner >= 4 && owner <= 7 && (group & ~owner) === 0 && (others & ~group) === 0;
}

/** Kubernetes and Ansible print modes in decimal: 420 is 0644. Undefined if the digits make sense as octal. */
export function decimalMode(digits: string): string | undefined {
  const isOctal = /^[0-7]+$/.test(digits) && isUsual(Number.parseInt(digits, 8));
  return /^[1-9]\d\d$/.test(digits) && !isOctal && isUsual(Number(digits))
    ? `0${Number(digits).toString(8)}`
    : undefined;
}

/** Undefined for digits that can be octal or decimal. */
function modeOf(text: string): string | undefined {
  const [, letters] = /^-?((?:[r-][w-][x-]){3})$/.exec(text) ?? [];
  if (letters === undefined) return decimalMode(text) ? undefined : text.replace(/^0o|^00(?=\d{3}$)/, '0');
  const bits = letters.replace(/[rwx]/g, '1').replaceAll('-', '0');
  return `0${Number.parseInt(bits, 2).toString(8).padStart(3, '0')}`;
}

/** Maps that ssh and kubectl take as one word. */
const SHORT_FORMS: Readonly<Record<string, (text: string) => unknown>> = {
  ssh: (text) => {
    const [, user, host, port] = /^(?:([\w.-]+)@)?([\w.-]+)(?::(\d+))?$/.exec(text) ?? [];
    const isHost = host !== undefined && booleanOf(text) === undefined;
    return isHost ? { host, ...(user && { user }), ...(port && { port: Number(port) }) } : undefined;
  },
  taints: (text) => {
    const [, key, value, effect] = /^([^=:]+)(?:=([^:]*))?:(\w+)$/.exec(text) ?? [];
    return { key, ...(value && { value }), effect };
  },
};
