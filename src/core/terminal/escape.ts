// Names, errors and records are untrusted input, so they are escaped before rendering.

/** Control characters, bidirectional overrides and lone surrogates. */
const UNPRINTABLE = /[\p{Cc}\p{Cs}\p{Bidi_Control}\p{Noncharacter_Code_Point}]/gu;

/** One line that terminals, XML and HTML can all show; `\u{1b}` stands for a character that they cannot. */
function visible(text: string): string {
  if (/^[\x20-\x7e]*$/.test(text)) return text;
  return text
    .replace(/[\t\r\n]+/g, ' ')
    .replace(UNPRINTABLE, (character) => `\\u{${(character.codePointAt(0) ?? 0).toString(16)}}`);
}

/** A copy of the value with all strings escaped for printing. */
export function escapeControlCharacters<T>(value: T): T {
  if (typeof value === 'string') return visible(value) as T;
  if (Array.isArray(value)) return value.map(escapeControlCharacters) as T;
  if (typeof value !== 'object' || value === null) return value;
  return Object.fromEntries(
    Object.entries(value).map(([name, part]) => [visible(name), escapeControlCharacters(part)]),
  ) as T;
}
