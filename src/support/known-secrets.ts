// The secrets of a cluster in their usual encodings, and a search for all of them at once.
import { isUtf8 } from 'node:buffer';
import { gunzipSync } from 'node:zlib';
import { isHarmless, isSecretName, MASK, type Range, secretRanges } from '../core/secrets/secret-patterns.ts';

/** Shorter values would match everywhere. */
const SHORTEST = 4;
/** A shorter value counts only as a whole word, and only under a name such as `password`. */
const SHORTEST_ANYWHERE = 6;
/** Texts are indexed by their first characters. Long texts get a long prefix, which matches less often. */
const PREFIXES = [12, SHORTEST] as const;
const FILTER_MASK = 2 ** 22 - 1;
/** Of a longer value only the start is searched for, besides the secrets inside it. */
const LONGEST = 1_024;
const PIECE = 16;

const CERTIFICATE = /-----BEGIN (CERTIFICATE|PUBLIC KEY)-----[^-]*-----END \1-----/g;
const ENCODED = /[A-Za-z0-9+/_-]{12,}={0,2}/g;
const WORD = /[\w+/=-]{12,}/g;
const ALPHANUMERIC = /[A-Za-z0-9]/;

/** Unlike names, versions and paths, generated secrets switch often between letters, capitals and digits. */
function looksRandom(word: string): boolean {
  return (word.match(/[a-z]\d|\d[a-zA-Z]|[a-z][A-Z]|[A-Z]\d/g)?.length ?? 0) >= Math.max(3, word.length / 8);
}

/** The text inside base64 or hex, also compressed. Undefined for other data. */
export function decodeWord(word: string): string | undefined {
  let bytes = Buffer.from(word, /^(?:[0-9a-f]{2})+$/i.test(word) ? 'hex' : 'base64');
  try {
    if (bytes[0] === 0x1f && bytes[1] === 0x8b) bytes = gunzipSync(bytes, { maxOutputLength: 2 ** 24 });
  } catch {
    return undefined;
  }
  return isUtf8(bytes) && !/[^\P{Cc}\s]/u.test(bytes.toString()) ? bytes.toString() : undefined;
}

/** Inside a longer text, a value can start at any of three positions of a base64 group. */
function base64Forms(bytes: Buffer): readonly string[] {
  const inner = [0, 1, 2].map((shift) => {
    const text = Buffer.concat([Buffer.alloc(shift), bytes]).toString('base64');
    return text.slice(Math.ceil((shift * 4) / 3), Math.floor(((shift + bytes.length) * 4) / 3));
  });
  const forms = [bytes.toString('base64'), ...inner.filter((text) => text.length >= 8)];
  return [...forms, ...forms.map((text) => text.replaceAll('+', '-').replaceAll('/', '_'))];
}

function formsOf(bytes: Buffer): readonly string[] {
  const text = bytes.toString();
  const quoted = (value: string) => JSON.stringify(value).slice(1, -1);
  const unicode = (character: string) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`;
  const percent = (character: string) => `%${character.charCodeAt(0).toString(16).toUpperCase()}`;
  const [hex, url] = [bytes.toString('hex'), encodeURIComponent(text)];
  const strictUrl = url.replace(/[!'()*]/g, percent);
  return [
    ...[text, quoted(text), quoted(quoted(text)), quoted(text).replace(/[<>&]/g, unicode)],
    ...[text.replaceAll("'", "''"), text.replaceAll("'", "'\\''")],
    ...[url, strictUrl, strictUrl.replaceAll('%20', '+')],
    // Go prints a []byte as numbers.
    ...[hex, hex.toUpperCase(), bytes.join(' '), ...base64Forms(bytes)],
  ];
}

function hashAt(text: string, start: number, length: number): number {
  let hash = length;
  for (let at = start; at < start + length; at++) hash = (Math.imul(hash, 31) + text.charCodeAt(at)) | 0;
  return hash & FILTER_MASK;
}

export class KnownSecrets {
  readonly #seen = new Set<string>();
  readonly #filter = new Uint8Array(FILTER_MASK + 1);
  readonly #byPrefix = new Map<number, Set<string>>();

  get size(): number {
    return this.#seen.size;
  }

  /** One secret. */
  add(value: string | Uint8Array): void {
    const whole = Buffer.from(value);
    const bytes = (isUtf8(whole) ? Buffer.from(whole.toString().trim()) : whole).subarray(0, LONGEST);
    const key = bytes.toString('latin1');
    if (bytes.length < SHORTEST || isHarmless(key) || MASK.includes(key) || this.#seen.has(key)) return;
    this.#seen.add(key);
    for (const form of formsOf(bytes)) this.#index(form);
    // Logs cut long values, and wrap them into lines.
    if (key.length < 2 * PIECE || /\s/.test(key) || !looksRandom(key)) return;
    for (let at = 0; at < key.length; at += PIECE)
      this.#index(key.slice(Math.min(at, key.length - PIECE)).slice(0, PIECE));
  }

  /** A value that is secret as a whole and in its parts, such as one of a Secret. */
  addValue(name: string, value: string | Uint8Array): void {
    const bytes = Buffer.from(value);
    const text = bytes.toString().replace(CERTIFICATE, '').trim();
    if (text.length < SHORTEST_ANYWHERE && !isSecretName(name)) return;
    this.add(isUtf8(bytes) ? text : bytes);
    if (!isUtf8(bytes)) return;
    this.addSettings(text);
    this.#addRandomWords(text);
    // Lines of settings, such as `kind: Config`, are also in files that are not secret.
    for (const line of text.split('\n').map((one) => one.trim()))
      if (line.length >= 8 && !/^[#-]|[:={}]/.test(line)) this.add(line);
  }

  /** Settings in which only some values are secret. */
  addSettings(text: string, depth = 0): void {
    for (const [start, end] of secretRanges(text)) {
      const found = text.slice(start, end).replace(/^(?:Basic|Bearer) /, '');
      const decoded = decodeWord(found);
      // Docker's `auth`, and an Authorization header.
      const password = /^[^:\n]+:(.+)$/.exec(decoded ?? found)?.[1] ?? '';
      const bare = found.replace(/[,;]$/, '');
      for (const secret of [bare, password, percentDecoded(bare), unescaped(bare)]) this.add(secret);
      if (/^[\w+/]{20,}=*$/.test(found)) this.add(Buffer.from(found, 'base64'));
      if (found.startsWith('-----')) for (const line of found.split(/\\n|\s/)) if (line.length >= PIECE) this.add(line);
      if (decoded !== undefined && depth < 2) this.addSettings(decoded, depth + 1);
    }
  }

  /** Values of a chart, or other parsed settings: those with the name of a secret, and those that look generated. */
  addTree(value: unknown, name = ''): void {
    if (typeof value === 'object' && value !== null) {
      const { name: variable } = value as { name?: unknown };
      for (const [key, child] of Object.entries(value)) {
        const own = key === 'value' && typeof variable === 'string' ? variable : key;
        this.addTree(child, Array.isArray(value) ? name : own);
      }
    } else if (isSecretName(name)) this.addValue(name, String(value));
    else if (typeof value === 'string') {
      this.addSettings(value);
      if (!/image|digest|tag/i.test(name)) this.#addRandomWords(value.replace(CERTIFICATE, ''));
    }
  }

  #addRandomWords(text: string): void {
    for (const [word] of text.slice(0, 64 * LONGEST).matchAll(WORD)) if (looksRandom(word)) this.add(word);
  }

  #index(form: string): void {
    const length = PREFIXES.find((one) => one <= form.length);
    if (length === undefined) return;
    const hash = hashAt(form, 0, length);
    this.#filter[hash] = 1;
    this.#byPrefix.set(hash, (this.#byPrefix.get(hash) ?? new Set()).add(form));
  }

  /** Also finds secrets below further layers of base64, hex and gzip. */
  find(text: string, depth = 0): readonly Range[] {
    const ranges: Range[] = [];
    for (const length of PREFIXES) {
      for (let at = 0; at + length <= text.length; at++) {
        const hash = hashAt(text, at, length);
        if (this.#filter[hash] === 0) continue;
        for (const form of this.#byPrefix.get(hash) ?? [])
          if (matches(text, at, form)) ranges.push([at, at + form.length]);
      }
    }
    for (const { 0: word, index } of depth < 3 ? text.matchAll(ENCODED) : []) {
      const inner = decodeWord(word);
      if (inner !== undefined && (this.find(inner, depth + 1).length > 0 || secretRanges(inner).length > 0))
        ranges.push([index, index + word.length]);
    }
    return ranges;
  }
}

function matches(text: string, at: number, form: string): boolean {
  if (!text.startsWith(form, at)) return false;
  return form.length >= SHORTEST_ANYWHERE || !ALPHANUMERIC.test((text[at - 1] ?? '') + (text[at + form.length] ?? ''));
}

function percentDecoded(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}

function unescaped(text: string): string {
  return text.replace(/\\(["\\/])/g, '$1');
}
