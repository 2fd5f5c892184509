// Reads text files as editors and shells save them: UTF-8 or UTF-16, with any line ends.
import { readFile } from 'node:fs/promises';

/** `-bom`: with a byte order mark. */
export type Encoding = 'utf-8' | 'utf-8-bom' | 'utf-16le' | 'utf-16le-bom' | 'utf-16be' | 'utf-16be-bom';

interface StoredText {
  /** Without the byte order mark. */
  readonly text: string;
  readonly encoding: Encoding;
}

const MARK = '\uFEFF';

/** Other bytes become U+FFFD. */
export function decodeText(bytes: Uint8Array): StoredText {
  const encoding = encodingOf(bytes);
  const text = new TextDecoder(encoding, { ignoreBOM: true }).decode(bytes);
  return text.startsWith(MARK) ? { text: text.slice(1), encoding: `${encoding}-bom` } : { text, encoding };
}

export function encodeText({ text, encoding }: StoredText): Uint8Array {
  const marked = encoding.endsWith('-bom') ? MARK + text : text;
  if (encoding.startsWith('utf-8')) return Buffer.from(marked, 'utf8');
  const bytes = Buffer.from(marked, 'utf16le');
  return encoding.startsWith('utf-16be') ? bytes.swap16() : bytes;
}

/** Our files start with an ASCII character, so a zero byte next to it means UTF-16. */
function encodingOf([first, second]: Uint8Array): 'utf-8' | 'utf-16le' | 'utf-16be' {
  if ((first === 0xff && second === 0xfe) || (first !== 0 && second === 0)) return 'utf-16le';
  if ((first === 0xfe && second === 0xff) || (first === 0 && second !== 0)) return 'utf-16be';
  return 'utf-8';
}

/**
 * Reads a text for a parser, with \n at the end of lines. Comments may contain any bytes; `withoutComments` removes
 * them for the check. Throws the error of readFile, or an Error with the line that is not UTF-8.
 */
export async function readUserText(path: string, withoutComments = withoutCommentLines): Promise<string> {
  return requireValidText(decodeText(await readFile(path)).text, withoutComments);
}

/** Like readUserText, for a decoded text. */
export function requireValidText(stored: string, withoutComments = withoutCommentLines): string {
  const text = withUnixLines(stored);
  const [readable = '', ...rest] = withoutComments(text).split(/[\uFFFD\0]/);
  if (rest.length === 0) return text;
  throw new Error(`line ${readable.split('\n').length} is not UTF-8 text: save the file as UTF-8`);
}

/** Converts line ends of Windows and old Macs, and removes the Ctrl-Z at the end of DOS files. */
export function withUnixLines(text: string): string {
  const lines = text.replace(/\r\n?/g, '\n');
  return lines.endsWith('\x1A') ? lines.slice(0, -1) : lines;
}

/** For INI files, age identities and others whose comments are whole lines. */
function withoutCommentLines(text: string): string {
  return text.replace(/^[ \t]*[#;].*$/gm, '');
}
