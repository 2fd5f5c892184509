// Splits saved output of kubectl into JSON or YAML documents. People append with >> and redirect with 2>&1.

import { FILE_LIMITS, RefusedFile } from '../../core/files/limits.ts';
import { decodeText, readUserStream, withUnixLines } from '../../core/files/user-file.ts';
import { ALL_ALIASES, oddCharacterNote, readYaml } from '../../core/formats/read-yaml.ts';
import { parseJson } from '../../core/text.ts';
import { type Bytes, peek } from './inputs.ts';
import { JsonStream, LOG_END, LOG_START } from './json-stream.ts';

/** kubectl's lines on standard error, and the fences of a chat or an issue. */
const NOISE = /^(?:Warning: |Error from server|error: |No resources found|[EWI]\d{4} \d\d:|```).*$/gm;
/** The YAML parser needs about a hundred times the text's size in memory. */
const LARGE_YAML = 1_000_000;

/** As kubectl prints a list: fields up to `items:`, the items without indentation, and further fields. */
const YAML_LIST = /^(?<head>[\s\S]*?^items:\n)(?<items>- [\s\S]*?)(?<tail>^[a-z][\s\S]*)?(?![\s\S])/m;
/** The logs of containers in `kubectl cluster-info dump`. The last one may be cut off. */
const LOGS = new RegExp(`^${LOG_START}[\\s\\S]*?(${LOG_END}.*|(?![\\s\\S]))`, 'gm');
/** Other text may be YAML's flow style. */
const STARTS_AS_JSON = /^\s*(\{\s*["}]|\[\s*[{\]])/;

/** A top-level value, or an item that is read before the end of its list. */
export interface Document {
  readonly value: unknown;
  /** For an item: the fields of its list that come before it. */
  readonly list?: object;
}

/**
 * JSON is streamed. YAML is read whole, and parsed only if `isWanted` accepts its text. Throws an Error that never
 * quotes the text, which can hold Secrets.
 */
export async function* documentsIn(
  bytes: Bytes,
  isWanted: (yaml: string) => boolean,
  path?: string,
): AsyncGenerator<Document> {
  const { head, all } = await peek(bytes);
  if (startsAsJson(head.toString('latin1'))) return yield* jsonDocuments(all);
  const text = withUnixLines(decodeText(withoutLogs(await readUserStream(all, FILE_LIMITS.yamlDump)), path));
  // JSON after a byte order mark shows only after decoding.
  if (startsAsJson(text.slice(0, head.length))) return yield* jsonDocuments([Buffer.from(text)]);
  if (!isWanted(text)) return;
  let linesBefore = 0;
  for (const part of yamlParts(text.replace(NOISE, ''))) {
    for (const value of yamlDocuments(part, linesBefore)) yield { value };
    linesBefore += lineBreaksIn(part);
  }
}

function startsAsJson(head: string): boolean {
  return STARTS_AS_JSON.test(head.replace(NOISE, ''));
}

/** Logs can have any bytes. Line breaks stay, so that errors name the right line. */
function withoutLogs(bytes: Buffer): Buffer {
  if (!bytes.includes(LOG_START)) return bytes;
  return Buffer.from(
    bytes.toString('latin1').replace(LOGS, (log) => log.replace(/.+/g, '')),
    'latin1',
  );
}

function lineBreaksIn(text: string): number {
  return text.split('\n').length - 1;
}

async function* jsonDocuments(bytes: Bytes | readonly Buffer[]): AsyncGenerator<Document> {
  const stream = new JsonStream((line) => {
    if (/^(apiVersion|kind):/.test(line)) throw new Error('it has YAML after JSON; pass each in a file of its own');
  });
  // The items of one list have the same text before them, which is parsed once.
  let list: { readonly text: string; readonly fields: object } = { text: '', fields: {} };
  for await (const chunk of bytes) {
    for (const { type, text, before } of stream.push(chunk)) {
      // JSON that was edited by hand may have comments, or a comma too many. The YAML parser accepts both.
      const value = parseJson(text) ?? parseYaml(text.replace(NOISE, ''), 0)[0];
      if (type !== 'item') {
        yield { value };
        continue;
      }
      if (before !== list.text) list = { text: before, fields: parseJson(`${before}]}`) ?? {} };
      yield { value, list: list.fields };
    }
  }
  stream.end();
}

/** kubectl starts each output with apiVersion, and writes no `---` between two. */
function yamlParts(text: string): string[] {
  const documents = text.split(/^(?=---(?:\s|$))/m);
  return documents.flatMap((document) => {
    const [head = '', first = '', ...more] = document.split(/^(?=apiVersion:)/m);
    return head.startsWith('apiVersion:') ? [head, first, ...more] : [head + first, ...more];
  });
}

/** A large list is parsed one item at a time. `linesBefore`: in the file, for errors. */
function yamlDocuments(text: string, linesBefore: number): unknown[] {
  const list = text.length > LARGE_YAML ? YAML_LIST.exec(text)?.groups : undefined;
  if (list === undefined) return parseYaml(text, linesBefore);
  const { head = '', items = '', tail = '' } = list;
  const objects: unknown[] = [];
  let linesBeforeItem = linesBefore + lineBreaksIn(head);
  for (const item of items.split(/^(?=- )/m)) {
    const [listOfOne] = parseYaml(item, linesBeforeItem);
    objects.push(...[listOfOne].flat());
    linesBeforeItem += lineBreaksIn(item);
  }
  return parseYaml(head + tail, linesBefore).map((fields) => ({ ...(fields as object), items: objects }));
}

function parseYaml(text: string, linesBefore: number): unknown[] {
  try {
    const { documents, lines } = readYaml(text, FILE_LIMITS.yamlDump, { uniqueKeys: true });
    return documents.map((document) => {
      const [error] = document.errors;
      if (error === undefined) return document.toJS(ALL_ALIASES);
      const { line } = lines.linePos(error.pos[0]);
      const what = error.code === 'DUPLICATE_KEY' ? 'repeats a key' : 'is not valid JSON or YAML';
      throw new Error(`line ${linesBefore + line} ${what}${oddCharacterNote(text, line)}`);
    });
  } catch (error) {
    throw error instanceof RefusedFile && error.line ? new RefusedFile(error.reason, linesBefore + error.line) : error;
  }
}
