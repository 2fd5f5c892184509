// Shell scripts as commands: their argv, how errors and events show them, and the records that they print.

/** The bundler imports only a script's text, so the text repeats the name of its file. */
const NAME_LINE = /^(?:#!.*\n)?# name: ([\w-]+)\n/;

/** The argv of a script that is complete as it is. Code above src/node/ uses scriptArgv, which renders it first. */
export function shellArgv(text: string, args: readonly string[] = []): readonly string[] {
  const name = NAME_LINE.exec(text)?.[1];
  if (name === undefined) throw new Error('a script that runs as a command must begin with "# name: NAME"');
  return [text.startsWith('#!/bin/bash') ? 'bash' : 'sh', '-c', text, name, ...args];
}

/** An argv for people to read: `sh -c TEXT wipe-machine w1` becomes `wipe-machine w1`, also behind a wrapper. */
export function withoutScripts(argv: readonly string[]): readonly string[] {
  const texts = argv.flatMap((word, index) => (argv[index - 1] === '-c' && NAME_LINE.test(word) ? [index] : []));
  return argv.filter((_word, index) => !texts.some((text) => index >= text - 2 && index <= text));
}

export type Rows = readonly (readonly string[])[];

/** The fields of each record of a kind, in their order. A record is a line: its kind and fields, separated by tabs. */
export type Records = (kind: string) => Rows;

/** The tab-separated words of each line that is not empty. */
export function parseRows(output: string): Rows {
  return output.split('\n').flatMap((line) => (line === '' ? [] : [line.split('\t')]));
}

/** Also for records inside records: `recordsOf(records('layout'))`. */
export function recordsOf(output: string | Rows): Records {
  const kinds = Map.groupBy(typeof output === 'string' ? parseRows(output) : output, ([kind]) => kind);
  return (kind) => kinds.get(kind)?.map((row) => row.slice(1)) ?? [];
}
