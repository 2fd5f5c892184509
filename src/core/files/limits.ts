// The limits of the files that quorate reads. The reference of cluster.yaml shows this table.

export interface FileLimit {
  /** For messages and the manual. */
  readonly what: string;
  readonly mib: number;
}

export interface YamlLimit extends FileLimit {
  /** Keys and values, with those that aliases repeat. Each takes about a kilobyte while it is parsed. */
  readonly values: number;
}

export const FILE_LIMITS = {
  cluster: { what: 'cluster.yaml', mib: 16, values: 200_000 },
  hostFile: { what: 'a host file', mib: 16 },
  addon: { what: 'a file of an add-on', mib: 32, values: 2_000_000 },
  small: { what: 'a kubeconfig, key, certificate, password, label or other small file', mib: 16, values: 200_000 },
  terraform: { what: "Terraform's JSON", mib: 256 },
  yamlDump: { what: 'a dump in YAML', mib: 256, values: 2_000_000 },
  jsonValue: { what: 'one object or recording in a JSON dump', mib: 128 },
  packedDump: { what: 'a compressed dump, unpacked', mib: 4096 },
  /** Nearly the longest string of Node.js, and so the most that any release could write. */
  record: { what: "a baseline or a drill's history", mib: 511 },
} as const satisfies Record<string, FileLimit | YamlLimit>;

/** Of maps and lists. The deepest CustomResourceDefinitions have about 50 levels. */
export const MAX_DEPTH = 200;
/** Of a YAML file, for each value of its limit. The lexer takes seconds for millions of lines. */
export const LINES_PER_VALUE = 3;
/** In one YAML document. The parser's time grows with their square. */
export const MAX_ALIASES = 10_000;

export const TOO_DEEP: string = `maps and lists are nested more than ${MAX_DEPTH} levels deep, which is the limit`;

/** A file was refused for its size, nesting or encoding. The message does not name the file, and never quotes it. */
export class RefusedFile extends Error {
  readonly reason: string;
  /** From 1. */
  readonly line: number | undefined;

  constructor(reason: string, line?: number) {
    super(line === undefined ? reason : `line ${line}: ${reason}`);
    this.reason = reason;
    this.line = line;
  }
}

export function requireSize(bytes: number, { what, mib }: FileLimit): void {
  if (bytes > mib * 2 ** 20) throw new RefusedFile(`it is larger than ${mib} MiB, the limit for ${what}`);
}

export function requireLines(text: string, { values, what }: YamlLimit): void {
  const [most, lineEnd] = [LINES_PER_VALUE * values, /\r\n?|\n/g];
  for (let lines = 1; lineEnd.test(text); lines++)
    if (lines > most)
      throw new RefusedFile(`it has more than ${most.toLocaleString('en')} lines, the limit for ${what}`);
}

/** Returns the text. JSON.parse has no limit of its own. */
export function requireShallowJson(text: string): string {
  let [depth, isInString] = [0, false];
  for (let at = 0; at < text.length; at++) {
    const character = text[at];
    if (character === '"') isInString = !isInString;
    else if (isInString) at += Number(character === '\\');
    else if (character === ']' || character === '}') depth--;
    else if ((character === '[' || character === '{') && ++depth > MAX_DEPTH) throw new RefusedFile(TOO_DEEP);
  }
  return text;
}
