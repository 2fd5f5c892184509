// Finds characters that look like others, or are invisible. They come with text from web pages, chats and word
// processors.
import { Lexer, LineCounter, parseDocument } from 'yaml';

/** All wrong characters of one kind on one line. Line and column start at 1. */
interface WrongCharacter {
  readonly line: number;
  readonly column: number;
  /** a non-breaking space (U+00A0) */
  readonly what: string;
  /** replace it with a space */
  readonly fix: string;
  /** True for bytes in another encoding, which are an error anywhere in the file. */
  readonly isUnreadable: boolean;
}

interface Kind {
  readonly pattern: RegExp;
  readonly what: string;
  readonly fix: string;
  /** The replacement that the author probably meant. */
  readonly meant: string | ((character: string) => string);
}

const kind = (pattern: RegExp, what: string, fix: string, meant: Kind['meant']): Kind => ({
  pattern,
  what,
  fix,
  meant,
});

const HIDDEN: readonly Kind[] = [
  kind(/\uFFFD/g, 'a character that is not UTF-8', 'save the file as UTF-8', 'x'),
  kind(/\0/g, 'a zero byte', 'save the file as UTF-8; part of the file is UTF-16', ''),
  kind(/\u00A0/g, 'a non-breaking space', 'replace it with a space', ' '),
  kind(/(?![ \u00A0])\p{Zs}/gu, 'an unusual space', 'replace it with a space', ' '),
  kind(/(?![\t\n\r\0])[\p{Cc}\p{Cf}\u2028\u2029]/gu, 'an invisible character', 'delete it', ''),
];

const KINDS: readonly Kind[] = [
  ...HIDDEN,
  kind(/[“”„‟]/g, 'a curly quote', 'replace it with "', '"'),
  kind(/[‘’‚‛]/g, 'a curly quote', "replace it with '", "'"),
  kind(/[‐-―−]/g, 'a long dash', 'replace it with -', '-'),
  // These characters include their own spacing.
  kind(/[：，]/g, 'a full-width character', 'type it in half width, with a space', (wide) =>
    wide === '：' ? ': ' : ', ',
  ),
  kind(/(?![：，])[！-～]/g, 'a full-width character', 'type it in half width', (wide) =>
    String.fromCharCode(wide.charCodeAt(0) - 0xfee0),
  ),
  kind(/^[ \t]*`{3}.*$/gm, 'a Markdown code fence', 'delete this line', ''),
];

/** Suspicious characters outside of comments. */
export function suspiciousCharacters(yaml: string): readonly WrongCharacter[] {
  return withoutComments(yaml)
    .split('\n')
    .flatMap((text, index) => KINDS.flatMap((found) => wrongIn(text, index + 1, found)));
}

function wrongIn(text: string, line: number, { pattern, what, fix }: Kind): readonly WrongCharacter[] {
  const [first, ...more] = text.matchAll(pattern);
  if (first === undefined) return [];
  const [character] = first;
  const code = character.codePointAt(0) ?? 0;
  const name = code < 0x80 ? what : `${what} (U+${code.toString(16).toUpperCase().padStart(4, '0')})`;
  const count = more.length === 0 ? '' : `; this line has ${more.length + 1}`;
  return [{ line, column: first.index + 1, what: name, fix: fix + count, isUnreadable: /[\uFFFD\0]/.test(character) }];
}

/** The first invisible character, except for joiners and marks of direction, which emoji and some scripts need. */
export function hiddenCharacter(text: string): Pick<WrongCharacter, 'what' | 'fix'> | undefined {
  return HIDDEN.flatMap((found) => wrongIn(text.replace(/[\u061C\u200C-\u200F]/g, ''), 1, found))[0];
}

/** Replaces all such characters by what was probably meant. Keeps the lines. */
export function normalizeCharacters(yaml: string): string {
  return KINDS.reduce((text, { pattern, meant }) => text.replace(pattern, meant as string), yaml);
}

/** Replaces comments by spaces, so that all other characters keep their place. */
export function withoutComments(yaml: string): string {
  return lexemesOf(yaml)
    .map(({ text, isScalar }) => (text.startsWith('#') && !isScalar ? ' '.repeat(text.length) : text))
    .join('');
}

/** Why a text is not valid YAML, with the line. */
export function yamlProblem(yaml: string): string | undefined {
  const error = syntaxError(yaml);
  const isBlamed = error !== undefined && syntaxError(normalizeCharacters(yaml)) === undefined;
  return (isBlamed ? sentence(suspiciousCharacters(yaml)[0]) : undefined) ?? error;
}

/** A key or value with an invisible character at its start or end: valid, but never intended. */
export function findInvisiblePadding(yaml: string): string | undefined {
  const lines = lexemesOf(yaml)
    .filter(({ text, isScalar }) => isScalar && hiddenCharacter(text.slice(0, 1) + text.slice(-1)))
    .map(({ line }) => line);
  return lines.length === 0 ? undefined : sentence(suspiciousCharacters(yaml).find(({ line }) => lines.includes(line)));
}

function sentence(wrong: WrongCharacter | undefined): string | undefined {
  return wrong && `line ${wrong.line} has ${wrong.what} in column ${wrong.column}: ${wrong.fix}`;
}

function syntaxError(yaml: string): string | undefined {
  const lineCounter = new LineCounter();
  const { errors } = parseDocument(yaml, { uniqueKeys: false, prettyErrors: false, lineCounter });
  return errors[0] && `line ${lineCounter.linePos(errors[0].pos[0]).line}: ${errors[0].message}`;
}

interface Lexeme {
  readonly text: string;
  /** A value or key without quotes, or the text of a block. */
  readonly isScalar: boolean;
  /** From 1. */
  readonly line: number;
}

function lexemesOf(yaml: string): readonly Lexeme[] {
  const lexemes: Lexeme[] = [];
  let line = 1;
  let isScalar = false;
  for (const text of new Lexer().lex(yaml)) {
    // Marks of the lexer: document, error, and a following scalar.
    const isMark = text === '\x02' || text === '\x18' || text === '\x1F';
    if (!isMark) {
      lexemes.push({ text, isScalar, line });
      line += text.split('\n').length - 1;
    }
    isScalar = text === '\x1F';
  }
  return lexemes;
}
