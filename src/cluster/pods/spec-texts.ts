// Finds text from applications' pod specifications in logs. Any argument, variable or annotation may be a secret.

import type { Range } from '../../core/secrets/secret-patterns.ts';
import type { V1Pod } from '../kube/api-types.ts';

/** Fields that hold a name or one of the API's own words, and so no secret. That goes for their children too. */
const PUBLIC_FIELD =
  /^(?:name|image|kind|type|key|effect|operator|protocol|scheme|fieldPath|apiVersion|resources|capabilities|serviceAccount|topologyKey|medium|mountPropagation|\w+(?:Name|Policy))$/;

const TOKEN = /[\p{L}\p{N}_.@%+!#*~^$-]+/gu;
/** `password`, `Error`, `--verbose` */
const ORDINARY_WORD = /^-{0,2}[A-Za-z][a-z]{0,10}$/;
/** `8080`, `30s`, `v1.2.3`, `--` */
const NUMBER_OR_PUNCTUATION = /^(?:v?\d{1,5}[a-zA-Z]{0,2}|v?\d+(?:\.\d+)+|\W+)$/;

/** Shorter tokens occur in every log. */
const SHORTEST_SECRET = 4;
const SHORTEST_ONE_WORD_VALUE = 5;
/** The most characters between two neighbours, as in a quoted list of arguments: `\", \"`. */
const WIDEST_GAP = 6;

interface Token {
  readonly text: string;
  readonly start: number;
  readonly end: number;
}

/**
 * Masking every word of every pod would leave nothing of a log. So a token is masked in three cases:
 *
 * 1. It is unusual, such as `s3cr3t`: wherever it occurs.
 * 2. It was a whole value, as in `PASSWORD=banana`: where the log has it as a whole value too.
 * 3. It follows the same token as in the pod, as in `--password banana`.
 *
 * Text that is public anyway, such as an image or an argument of a system pod, is never masked.
 */
export class SpecTexts {
  readonly #unusualTokens = new Set<string>();
  readonly #oneWordValues = new Set<string>();
  readonly #pairs = new Set<string>();
  /** Tokens and pairs. */
  readonly #public = new Set<string>();

  /** `isSystem`: its texts are in the bundle anyway, and logs need them. */
  learn({ metadata = {}, spec }: V1Pod, isSystem: boolean): void {
    const { 'kubectl.kubernetes.io/last-applied-configuration': _copy, ...annotations } = metadata.annotations ?? {};
    for (const name of [metadata.name, metadata.namespace, metadata.uid]) this.#public.add(name ?? '');
    for (const { value, isPublic } of stringsIn([spec, Object.values(annotations)], isSystem)) {
      if (isPublic) this.#learnPublic(value);
      else this.#learnPrivate(value);
    }
  }

  /** The parts of a log to mask. */
  find(log: string): readonly Range[] {
    const isPrivate = (set: ReadonlySet<string>, key: string) => set.has(key) && !this.#public.has(key);
    const isSecret = (token: Token, previous: Token = START) =>
      isPrivate(this.#unusualTokens, token.text) ||
      (isWholeValue(log, token) && isPrivate(this.#oneWordValues, token.text)) ||
      (mayFollow(previous, token) && isPrivate(this.#pairs, pairOf(previous, token)));
    const tokens = tokensOf(log);
    return tokens.filter((token, index) => isSecret(token, tokens[index - 1])).map(({ start, end }) => [start, end]);
  }

  #learnPublic(value: string): void {
    const tokens = tokensOf(value);
    for (const { text } of tokens) this.#public.add(text);
    for (const pair of pairsOf(tokens)) this.#public.add(pair);
  }

  #learnPrivate(value: string): void {
    const tokens = tokensOf(value);
    for (const { text } of tokens.filter(isUnusual)) this.#unusualTokens.add(text);
    for (const pair of pairsOf(tokens)) this.#pairs.add(pair);
    const [first] = tokens;
    if (first && tokens.length === 1 && !NUMBER_OR_PUNCTUATION.test(value)) this.#oneWordValues.add(first.text);
  }
}

/** What comes before the first token. */
const START: Token = { text: '', start: 0, end: 0 };

function* stringsIn(value: unknown, isPublic: boolean): Generator<{ value: string; isPublic: boolean }> {
  if (typeof value === 'string') yield { value, isPublic };
  else if (typeof value === 'object' && value !== null)
    for (const [key, child] of Object.entries(value)) yield* stringsIn(child, isPublic || PUBLIC_FIELD.test(key));
}

/** An escape such as `\n` separates tokens, and the full stop of a sentence belongs to none. */
function tokensOf(text: string): readonly Token[] {
  const withoutEscapes = text.replace(/\\+[nrt]/g, (found) => ' '.repeat(found.length));
  return [...withoutEscapes.matchAll(TOKEN)].map(({ 0: found, index: start }) => {
    const token = found.replace(/\.+$/, '');
    return { text: token, start, end: start + token.length };
  });
}

function pairOf(first: Token, second: Token): string {
  return `${first.text} ${second.text}`;
}

function pairsOf(tokens: readonly Token[]): readonly string[] {
  return tokens.slice(1).map((token, index) => pairOf(tokens[index] ?? START, token));
}

function isUnusual({ text }: Token): boolean {
  return text.length >= SHORTEST_SECRET && !ORDINARY_WORD.test(text) && !NUMBER_OR_PUNCTUATION.test(text);
}

/** As in `"banana"`, `=banana` at the end of a line, or `/banana:`. */
function isWholeValue(log: string, { text, start, end }: Token): boolean {
  const [before, after] = [log[start - 1] ?? '', log[end] ?? '\n'];
  return text.length >= SHORTEST_ONE_WORD_VALUE && /["'=/]/.test(before) && /["'\\:\n]/.test(after);
}

/** Whether the token could be a secret, and is close enough to be the previous one's neighbour. */
function mayFollow(previous: Token, { text, start }: Token): boolean {
  return text.length >= SHORTEST_SECRET && !NUMBER_OR_PUNCTUATION.test(text) && start - previous.end <= WIDEST_GAP;
}
