// Refuses valid YAML that does not mean what it seems to. Where it is allowed, values stay as YAML 1.2 reads them.
import { isCollection, isScalar, type Node, Scalar } from 'yaml';
import { readAsKubernetes } from '../../core/formats/kubernetes-yaml.ts';
import { formatPath, mayBeSecret, misread, type SpecFinding, type SpecPath } from '../problem.ts';
import { VARIABLE } from '../syntax.ts';
import type { Written } from '../yaml/written.ts';
import { checkBytes } from './bytes.ts';
import { isChartValue, type Reader, readerOf } from './readers.ts';
import { decimalMode } from './same-value.ts';

const AT_KEY = { at: 'key' } as const;
const TAG_PREFIX = 'tag:yaml.org,2002:';
/** As in Helm's messages, longer values are not shown. */
const LONGEST_SHOWN = 5;

export function* checkMisreadings(values: readonly Written[]): Iterable<SpecFinding> {
  for (const { path, node, key, isMergedOver } of values) {
    const reader = readerOf(path);
    const ofValue = checkTag(path, node) ?? (isScalar(node) ? checkScalar(path, node, reader) : undefined);
    yield* [key && checkKey(path, key, reader), ofValue].filter((finding) => finding !== undefined);
    if (!isMergedOver || !reader?.hasOldYaml) continue;
    const message = `${formatPath(path)} keeps this value, but ${reader.name} would take the one of the << below it`;
    yield misread(path, message, 'to keep this value, move that << above it; otherwise remove the value', AT_KEY);
  }
}

function checkKey(path: SpecPath, key: Node, reader?: Reader): SpecFinding | undefined {
  const parent = path.slice(0, -1);
  if (isCollection(key)) {
    const message = `${formatPath(parent)} has a map or list as a key, as an unquoted {{ template }} has`;
    return misread(parent, message, 'quorate expands no templates: write the value itself, or put the text in quotes');
  }
  if (!isScalar(key) || key.type !== Scalar.PLAIN || key.tag !== undefined) return undefined;
  const { source = '', value } = key;
  const quote = `put it in quotes: "${source}"`;
  if (typeof value === 'number' && source !== String(value))
    return misread(path, `${source} without quotes is the number ${value}`, quote, AT_KEY);
  if (value === null) return misread(parent, `${formatPath(parent)} has the key ${source}, which is empty`, quote);
  const theirs = keyInKubernetes(source);
  if (!reader?.hasOldYaml || theirs === String(value)) return undefined;
  const message = `the key ${source} stays as it is, but ${reader.name} would read it as ${theirs ?? 'a rounded number'}`;
  return misread(path, message, quote, AT_KEY);
}

/** Undefined for a fraction that Go may spell differently. */
function keyInKubernetes(source: string): string | undefined {
  const key = readAsKubernetes(source);
  const isFraction = typeof key === 'number' && !Number.isInteger(key);
  return isFraction && !/^-?(?!0\.0000)[0-9.]{3,7}$/.test(String(key)) ? undefined : String(key);
}

/** A password that begins with ! is a tag without a value, so the tag is not shown. */
function checkTag(path: SpecPath, node: Node): SpecFinding | undefined {
  const name = node.tag?.replace(TAG_PREFIX, '');
  if (name === undefined || ['str', 'map', 'seq'].includes(name)) return undefined;
  const isUnderstood = isScalar(node) && node.value === readAsKubernetes(node.source ?? '');
  if (isUnderstood && ['int', 'float', 'bool', 'null'].includes(name)) return undefined;
  const message = `${formatPath(path)} begins with !, which starts a YAML tag that quorate does not support`;
  return misread(
    path,
    message,
    'if the ! belongs to the value, put the value in quotes; otherwise write it without a tag',
  );
}

function checkScalar(path: SpecPath, scalar: Scalar, reader?: Reader): SpecFinding | undefined {
  const tooSmall = checkBytes(path, scalar);
  if (tooSmall !== undefined || scalar.tag !== undefined) return tooSmall;
  const isPlain = reader !== undefined && scalar.type === Scalar.PLAIN;
  const found = isPlain ? (checkDialect(path, scalar, reader) ?? checkSpelling(path, scalar, reader)) : undefined;
  return found ?? checkMode(path, scalar.value) ?? checkVariable(path, scalar.value);
}

function checkMode(path: SpecPath, value: unknown): SpecFinding | undefined {
  const isMode = path[1] === 'hostFiles' && path[3] === 'mode' && typeof value === 'string';
  const meant = isMode ? decimalMode(value) : undefined;
  if (meant === undefined) return undefined;
  const message = `${formatPath(path)} is octal, but ${value} looks like the decimal for ${meant}`;
  return misread(path, message, `write "${meant}", or "0${value}" to keep this mode`);
}

const isShown = (path: SpecPath, source: string): boolean => source.length <= LONGEST_SHOWN || !mayBeSecret(path);

function checkDialect(path: SpecPath, { source = '', value }: Scalar, reader: Reader): SpecFinding | undefined {
  const theirs = readAsKubernetes(source);
  if (!reader.hasOldYaml || theirs === value || Object.is(theirs, value)) return undefined;
  const name = formatPath(path);
  if (reader.getsText) {
    const message = `${name} is the text "${source}", not ${theirs}`;
    return typeof theirs === 'boolean'
      ? misread(path, message, `write ${theirs}, or "${source}" for the text`)
      : undefined;
  }
  if (!isShown(path, source)) {
    const other = typeof theirs === 'string' ? 'text' : `${typeof value === 'number' ? 'an octal' : 'a'} number`;
    const ours = typeof value === 'string' ? 'text' : 'a decimal number';
    const fix = 'put it in quotes if it is text; write a number in decimal, without leading zeros and underscores';
    return misread(path, `${name} is ${ours}, but ${reader.name} would read it as ${other}`, fix);
  }
  const message = `${name} is ${describe(value)}, but ${reader.name} would read ${source} as ${describe(theirs)}`;
  if (typeof theirs === 'string') return misread(path, message, `put it in quotes: "${source}"`);
  const isNumber = typeof value === 'number';
  const choices = [
    `${theirs} for ${reader.name}'s meaning`,
    ...(isNumber ? [`${value} to keep the number`] : []),
    // A field of Kubernetes that took this number takes no text.
    ...(isNumber && !isChartValue(path) ? [] : [`"${source}" for the text`]),
  ];
  return misread(path, message, `write ${choices.join(', or ')}`);
}

function describe(value: unknown): string {
  if (typeof value === 'string') return `the text "${value}"`;
  return typeof value === 'number' ? `the number ${value}` : String(value);
}

/** Numbers that lose characters: 1.20 as a version, 007 in a flag, or the last digits of a long ID. */
function checkSpelling(path: SpecPath, { source = '', value }: Scalar, reader: Reader): SpecFinding | undefined {
  if (typeof value !== 'number' || source === String(value)) return undefined;
  const isRounded = /^[-+]?[0-9]+$/.test(source) && !Number.isSafeInteger(value);
  if (!reader.getsText && !isRounded && !/(?:^t|T)ag$|(?:^v|V)ersion$/.test(String(path.at(-1)))) return undefined;
  const name = formatPath(path);
  if (!isShown(path, source))
    return misread(path, `${name} is read as a number, which changes its digits`, 'put it in quotes');
  return misread(path, `${name} is the number ${value}, not ${source}`, `put it in quotes: "${source}"`);
}

function checkVariable(path: SpecPath, value: unknown): SpecFinding | undefined {
  if (typeof value !== 'string') return undefined;
  const [variable] = VARIABLE.exec(value) ?? [];
  if (variable === undefined) return undefined;
  // Scripts and configuration files have variables of their own, but consist of more than one.
  const isScript = path[1] === 'powerOffCommand' || (path[1] === 'hostFiles' && path[3] === 'content');
  if (isScript && variable !== value.trim()) return undefined;
  // A default value can be a password, and so can a word after a $.
  const name = /^\$\{(\w+)/.exec(variable)?.[1];
  const what = name === undefined ? 'a $VARIABLE' : `\${${name}}`;
  const fix = `${insteadOfVariable(path, value)}; if this text is meant, put !!str before it`;
  return misread(path, `${formatPath(path)} has ${what}, but quorate substitutes no variables`, fix);
}

function insteadOfVariable(path: SpecPath, value: string): string {
  if (isChartValue(path)) return 'write the value itself, or generate a file for valuesFiles';
  if (path[1] === 'powerOffCommand') return 'run the command through sh -c, which substitutes it';
  if (path[1] === 'hostFiles' && path[3] === 'content') return 'write the text itself, or generate a file for source';
  const isHome = readerOf(path) === undefined && path.at(-1) !== 'path' && /^\$(?:HOME|\{HOME\})\//.test(value);
  return isHome ? 'write ~ for your home directory' : 'write the value itself';
}
