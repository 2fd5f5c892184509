// What secrets look like, for those that nothing has listed.

export const MASK = '[redacted]';

const WORDS =
  'pass(?:word|wd|phrase)?|pwd|secret|token|credentials?|auth|authorization|cookie|dsn|' +
  '(?:api|access|secret|private|client|account|encryption|signing|license|routing|service|certificate)[-_]?key(?:[-_]?(?:data|id))?';
const SECRET_NAME = new RegExp(`(?:^|[^a-z])(?:${WORDS})$|(?:password|token|secret)$`, 'i');

/** True for `password`, `DB_PASS`, `clientSecret` and `--api-key`, but not for `secretName` or `--token-auth-file`. */
export function isSecretName(name: string): boolean {
  return SECRET_NAME.test(name.replace(/([a-z])([A-Z])/g, '$1-$2'));
}

/** Paths, switches, variables and empty collections. */
const HARMLESS =
  /^(?:\/(?:etc|var|run|usr|opt|home|root|srv|tmp|mnt)\/[\w./-]*|true|false|null|nil|none|\$\{?\w+\}?|[[{|>].?|\[redacted.*)$/i;

export function isHarmless(value: string): boolean {
  return value === '' || HARMLESS.test(value);
}

/** `password: x`, `"token":"x"`, `\"token\":\"x\"`, `--client-secret=x`. The value is searched too. */
const ASSIGNMENT = /(?<![\w.-])([\w.-]{3,80})\\*["']?[ \t]*[:=][ \t]*(?=(\\*"|'|))/g;
/** keepalived and HAProxy separate with spaces. */
const DIRECTIVE = /^[ \t]*(?:auth_pass|stats auth|user \S+ (?:insecure-)?password)[ \t]+(\S+)/dgm;
const UNQUOTED = /(?:(?:Basic|Bearer) )?[^\s"'\\]*/y;

/** In each pattern, group 1 is the secret. */
const SHAPES: readonly RegExp[] = [
  // A log can begin or end inside a key.
  /(-----BEGIN [A-Z ]*PRIVATE KEY-----(?:[\s\S]{0,12000}?-----END [A-Z ]*PRIVATE KEY-----|(?:\\n|[\w+/=\s])*))/dg,
  /(?<![a-z0-9])([a-z0-9]{6}\.[a-z0-9]{16})(?![a-z0-9])/dg,
  /\b(eyJ[\w-]{8,}\.[\w-]{8,}\.[\w-]*)/dg,
  /(AGE-SECRET-KEY-[A-Z0-9-]{20,})/dg,
  /\b((?:AKIA|ASIA)[A-Z0-9]{16})\b/dg,
  /\b(?:[Bb]earer|Basic) ((?![a-z]+\b)[\w.~+/=-]{8,})/dg,
  /\/\/[^\s/:@"']*:([^\s/"']+)@/dg,
  /[?&](?:X-Amz-(?:Signature|Credential|Security-Token)|sig|signature|key)=([^\s&"'\\]+)/dgi,
  // The kubelet prints the whole container when one fails to start.
  /EnvVar\{Name:[^,]*,Value:(.+?),ValueFrom:/dg,
  DIRECTIVE,
];

export type Range = readonly [start: number, end: number];

/** Where a text has something that is named or shaped like a secret. */
export function secretRanges(text: string): readonly Range[] {
  const ranges: Range[] = [];
  for (const shape of SHAPES) for (const match of text.matchAll(shape)) ranges.push(match.indices?.[1] ?? [0, 0]);
  for (const { 0: head, 1: name = '', 2: quote = '', index } of text.matchAll(ASSIGNMENT)) {
    if (!isSecretName(name)) continue;
    const start = index + head.length + quote.length;
    ranges.push([start, valueEnd(text, start, quote)]);
  }
  return ranges.filter(([start, end]) => !isHarmless(text.slice(start, end)));
}

function valueEnd(text: string, start: number, quote: string): number {
  if (quote === '') {
    UNQUOTED.lastIndex = start;
    return start + (UNQUOTED.exec(text)?.[0].length ?? 0);
  }
  for (let at = start; ; at++) {
    const isEnd = text.startsWith(quote, at) && text[at - 1] !== '\\';
    if (isEnd || at >= text.length || text[at] === '\n') return at;
  }
}

/** Ranges may overlap. */
export function masked(text: string, ranges: readonly Range[]): string {
  let [result, done] = ['', -1];
  for (const [start, end] of [...ranges].sort(([a], [b]) => a - b)) {
    if (start > done) result += text.slice(Math.max(done, 0), start) + MASK;
    done = Math.max(done, end);
  }
  return result + text.slice(Math.max(done, 0));
}

const HIDDEN = '(hidden)';
/** `auth_pass x`, `"password": "x"`, `--client-secret=x` */
const NAMED_SECRET =
  /((?:(?<!\bby)pass(?:word|wd|phrase)?|secret|token|credential|private|api[-_]?key)[\w-]*["']?\s*[:=\s]\s*)(\S.*)$/i;
/** Values that are not secret: paths, numbers, booleans. */
const PLAIN_VALUE = /^["']?(\/[\w./-]*|\d+\w{0,2}|true|false)["',]*$/;
const LONG_WORD = /[A-Za-z0-9+/_-]{40,}={0,2}/g;

/** True for a word that looks like a random secret, unlike flags, file names and cipher names. */
function looksRandom(word: string): boolean {
  return /^[0-9a-f]+$/.test(word) || [/[a-z]/, /[A-Z]/, /\d/].every((kind) => kind.test(word));
}

/** For one line of configuration. Hides more than secretRanges: the rest of the line, and long random words. */
export function hideSecrets(line: string): string {
  const named = line.replace(NAMED_SECRET, (whole, word: string, value: string) =>
    PLAIN_VALUE.test(value) ? whole : `${word}${HIDDEN}`,
  );
  return named
    .replace(/(\bBasic |"auth": ")[\w+/=-]+/g, `$1${HIDDEN}`)
    .replace(/(\/\/[^\s/:@]+:)[^\s/@]+@/g, `$1${HIDDEN}@`)
    .replace(LONG_WORD, (word) => (looksRandom(word) ? HIDDEN : word));
}
