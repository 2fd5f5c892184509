// Flags on a command line, as Go's programs read them. Pure.
import { find, NEWEST_MINOR, UPSTREAM } from '../../spec/upstream/table.ts';

/** Values by name. */
export type ParsedFlags = ReadonlyMap<string, readonly string[]>;

/** `--a=b`, `--a b`, and `--a` for true. Of a flag that takes a single value, the last counts. */
export function flagsOf(words: readonly unknown[], component: string): ParsedFlags {
  const flags = new Map<string, readonly string[]>();
  const texts = words.map(String);
  for (let index = 0; index < texts.length; index++) {
    const [word = '', next] = texts.slice(index, index + 2);
    const [, written = word, own] = /^--?([^=]+)(?:=([\s\S]*))?$/.exec(word) ?? [];
    const takesNext = own === undefined && word.startsWith('-') && next !== undefined && !/^--?[a-z]/.test(next);
    if (takesNext) index += 1;
    const [name, value] = [written.replaceAll('_', '-'), own ?? (takesNext ? next : 'true')];
    const { kind = 'any' } = find(UPSTREAM.flags[component], name, NEWEST_MINOR);
    flags.set(name, kind === 'list' || kind === 'any' ? [...(flags.get(name) ?? []), value] : [value]);
  }
  return flags;
}

/** As systemd splits a command line: quotes keep spaces, and a backslash continues the line. */
export function wordsOf(line: string): readonly string[] {
  const words = line.replace(/\\\r?\n/g, ' ').match(/(?:"[^"]*"|'[^']*'|\S)+/g) ?? [];
  return words.map((word) => word.replace(/"([^"]*)"|'([^']*)'/g, '$1$2'));
}

/** `+ --a=b` for each value. */
export function flagLines(sign: '+' | '-', name: string, values: readonly string[]): readonly string[] {
  return values.map((value) => `${sign} --${name}=${value}`);
}
