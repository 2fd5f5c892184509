// Splits saved output of kubectl into JSON or YAML documents. People append with >> and redirect with 2>&1.
import { LineCounter, parseAllDocuments } from 'yaml';
import { parseJson } from '../../core/text.ts';
import { normalizeCharacters, yamlProblem } from '../../core/yaml-characters.ts';

/** kubectl's lines on standard error, and the fences of a chat or an issue. */
const NOISE = /^(?:Warning: |Error from server|error: |No resources found|[EWI]\d{4} \d\d:|```).*$/gm;
/** The YAML parser needs about a hundred times the text's size in memory. */
const LARGE_YAML = 1_000_000;

/** Throws an Error with the line. It never quotes the text, which can hold Secrets. */
export function* documentsIn(saved: string): Generator<unknown> {
  const text = saved.replace(NOISE, '');
  const values = /^\s*[[{]/.test(text) ? jsonValues(text) : undefined;
  if (values !== undefined) return yield* values;
  let line = 0;
  for (const part of yamlParts(text)) {
    yield* yamlDocuments(part, line);
    line += part.split('\n').length - 1;
  }
}

/** One value, or several in a row. Undefined if it is not JSON: then it may be YAML's flow style, or have comments. */
function jsonValues(text: string): unknown[] | undefined {
  const whole = parseJson(text);
  if (whole !== undefined) return [whole];
  const values: unknown[] = [];
  let [depth, start] = [0, 0];
  for (const { 0: token, index } of text.matchAll(/"[^"\\]*(?:\\.[^"\\]*)*"|[[\]{}]/g)) {
    if (token.length > 1) continue;
    depth += '[{'.includes(token) ? 1 : -1;
    if (depth > 0) continue;
    try {
      values.push(JSON.parse(text.slice(start, index + 1)));
    } catch {
      return undefined;
    }
    start = index + 1;
  }
  if (depth > 0) throw new Error('the JSON ends early: the file is truncated');
  return text.slice(start).trim() === '' ? values : undefined;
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
