// Splits saved output of kubectl into JSON or YAML documents. People append with >> and redirect with 2>&1.

import { LineCounter, parseAllDocuments } from 'yaml';
import { parseJson } from '../../core/text.ts';
import { decodeText, withUnixLines } from '../../core/user-text.ts';
import { normalizeCharacters, yamlProblem } from '../../core/yaml-characters.ts';
import { type Bytes, peek } from './inputs.ts';
import { JsonStream, LOG_END, LOG_START } from './json-stream.ts';

/** kubectl's lines on standard error, and the fences of a chat or an issue. */
const NOISE = /^(?:Warning: |Error from server|error: |No resources found|[EWI]\d{4} \d\d:|```).*$/gm;
/** The YAML parser needs about a hundred times the text's size in memory. */
const LARGE_YAML = 1_000_000;

const LOGS = new RegExp(`^${LOG_START}[\\s\\S]*?(${LOG_END}.*|(?![\\s\\S]))`, 'gm');
/** Other text may be YAML's flow style. */
const STARTS_AS_JSON = /^\s*(\{\s*["}]|\[\s*[{\]])/;
/** YAML is read as one string. */
const LARGEST_YAML_MIB = 256;

/** A top-level value, or an item that is read before the end of its list. */
export interface Document {
  readonly value: unknown;
  /** For an item: the fields of its list that come before it. */
  readonly list?: object;
}

/** `isWanted` spares the parsing of other YAML. Throws an Error that never quotes the text, which can hold Secrets. */
export async function* documentsIn(bytes: Bytes, isWanted: (yaml: string) => boolean): AsyncGenerator<Document> {
  const { head, all } = await peek(bytes);
  if (STARTS_AS_JSON.test(head.toString('latin1').replace(NOISE, ''))) return yield* jsonDocuments(all);
  const text = withUnixLines(decodeText(await whole(all)).text);
  if (STARTS_AS_JSON.test(text.slice(0, head.length).replace(NOISE, '')))
    return yield* jsonDocuments([Buffer.from(text)]);
  if (!isWanted(text)) return;
  let line = 0;
  // Line breaks stay, so that errors name the right line.
  for (const part of yamlParts(text.replace(LOGS, (log) => log.replace(/.+/g, '')).replace(NOISE, ''))) {
    for (const value of yamlDocuments(part, line)) yield { value };
    line += part.split('\n').length - 1;
  }
}

async function whole(bytes: Bytes): Promise<Buffer> {
  const chunks: Buffer[] = [];
  let size = 0;
  for await (const chunk of bytes) {
    size += chunks[chunks.push(chunk) - 1]?.length ?? 0;
    if (size > LARGEST_YAML_MIB * 2 ** 20) throw new Error(`it is larger than ${LARGEST_YAML_MIB} MiB, and not JSON`);
  }
  return Buffer.concat(chunks);
}

async function* jsonDocuments(bytes: Bytes | readonly Buffer[]): AsyncGenerator<Document> {
  const stream = new JsonStream((line) => {
    if (/^(apiVersion|kind):/.test(line)) throw new Error('it has YAML after JSON; pass each in a file of its own');
  });
  let [head, list]: [string, object] = ['', {}];
  for await (const chunk of bytes) {
    for (const { type, text, before } of stream.push(chunk)) {
      // JSON that was edited by hand may have comments, or a comma too many.
      const value = parseJson(text) ?? parsed(text.replace(NOISE, ''), 0)[0];
      if (type === 'item' && before !== head) [head, list] = [before, parseJson(`${before}]}`) ?? {}];
      yield type === 'item' ? { value, list } : { value };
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

function yamlDocuments(text: string, line: number): unknown[] {
  const [, head, items, tail = ''] =
    (text.length > LARGE_YAML && /^([\s\S]*?^items:\n)(- [\s\S]*?)(^[a-z][\s\S]*)?(?![\s\S])/m.exec(text)) || [];
  if (head === undefined || items === undefined) return parsed(text, line);
  let at = line + head.split('\n').length - 1;
  const all = items.split(/^(?=- )/m).flatMap((item) => {
    const [object] = parsed(item, at);
    at += item.split('\n').length - 1;
    return object;
  });
  return parsed(head + tail, line).map((list) => ({ ...(list as object), items: all }));
}

function parsed(text: string, line: number): unknown[] {
  const lineCounter = new LineCounter();
  return parseAllDocuments(text, { merge: true, prettyErrors: false, lineCounter }).map((document) => {
    const [error] = document.errors;
    if (error === undefined) return document.toJS();
    const blamed = normalizeCharacters(text) === text ? undefined : yamlProblem('\n'.repeat(line) + text);
    const what = error.code === 'DUPLICATE_KEY' ? 'repeats a key' : 'is not valid JSON or YAML';
    throw new Error(blamed ?? `line ${line + lineCounter.linePos(error.pos[0]).line} ${what}`);
  });
}
