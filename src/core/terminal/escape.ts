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

/** Parameters that mark quorate's own control sequences. No text from outside can know them. */
let mark = '';

/** Marks the control sequences of a text that quorate has written itself, so that `outputFilter` lets them pass. */
export function ownSequences(text: string): string {
  return text.replaceAll('\u001b[', `\u001b[${mark}`);
}

/**
 * The filter for everything that the process prints. It escapes control characters and bidirectional overrides, except
 * for line ends, tabs and quorate's own sequences. The escapes are those of JSON and YAML, so data keeps its meaning.
 */
export function outputFilter(): (text: string) => string {
  mark ||= Array.from({ length: 4 }, () => `${1000 + Math.floor(Math.random() * 9000)};`).join('');
  const pattern = new RegExp(
    `\u001b\\[${mark}(\\d+A\\r|[?\\d;]*[A-Za-z])|\\r\\n|[\\0-\\x08\\x0b-\\x1f\\x7f-\\x9f\\u202a-\\u202e\\u2066-\\u2069]`,
    'g',
  );
  const escaped = (found: string) =>
    found === '\r\n' ? found : `\\u${found.charCodeAt(0).toString(16).padStart(4, '0')}`;
  return (text) => text.replace(pattern, (found, own?: string) => (own ? `\u001b[${own}` : escaped(found)));
}
