const SAFE_ARGUMENT = /^[A-Za-z0-9_@%+=:,./-]+$/;

/** Quotes an argument for a POSIX shell if it needs quotes. */
export function shellQuote(argument: string): string {
  return SAFE_ARGUMENT.test(argument) ? argument : `'${argument.replaceAll("'", `'\\''`)}'`;
}

/** An argv as a line for a shell. */
export function shellJoin(argv: readonly string[]): string {
  return argv.map(shellQuote).join(' ');
}

/** The last line of a program's output, which usually has the reason of a failure. */
export function lastLine(text: string): string {
  return text.trim().split('\n').at(-1)?.trim() ?? '';
}

export function firstLine(text: string): string {
  return text.trim().split('\n')[0] ?? '';
}

/** Splits pieces of output into lines. `end` reports a last line without a line break. */
export function lineReporter(report: (line: string) => void): { add: (text: string) => void; end: () => void } {
  let rest = '';
  return {
    add: (text) => {
      const lines = (rest + text).split('\n');
      rest = lines.pop() ?? '';
      for (const line of lines) report(line);
    },
    end: () => {
      if (rest !== '') report(rest);
    },
  };
}

export function fromBase64(data: string): string {
  return Buffer.from(data, 'base64').toString();
}

/** The value of a JSON text; undefined if it is missing, truncated or invalid. */
export function parseJson(text: string | undefined): unknown {
  try {
    return text === undefined ? undefined : JSON.parse(text);
  } catch {
    return undefined;
  }
}

/** `w1, w2, w3, w4, w5 and 495 more` */
export function abbreviateNames(names: readonly string[], shown = 5): string {
  const more = names.length - shown;
  return `${names.slice(0, shown).join(', ')}${more > 0 ? ` and ${more} more` : ''}`;
}

/** `U+00A0` */
export function codePointName(character: string): string {
  return `U+${(character.codePointAt(0) ?? 0).toString(16).toUpperCase().padStart(4, '0')}`;
}

/** Text from web pages and word processors has spaces, quotes and dashes that only look like those of ASCII. */
export function oddCharacterIn(line: string): string | undefined {
  const found = /[^\t\r -~\p{L}\p{M}\p{N}]/u.exec(line.replace(/(?:^| )#.*/, ''));
  return found ? `column ${found.index + 1} has ${codePointName(found[0])}, which is not plain ASCII` : undefined;
}

/** The name of the first invisible character, except for joiners and marks of direction, which some scripts need. */
export function invisibleCharacterIn(text: string): string | undefined {
  const found = /(?![ \t\n\r\u061C\u200C-\u200F])[\p{Z}\p{Cc}\p{Cf}]/u.exec(text);
  return found ? `the invisible character ${codePointName(found[0])}` : undefined;
}
