// Reads histories. An invalid line is an error: a partial history proves nothing.

import { QuorateError } from '../../core/errors.ts';
import { FILE_LIMITS } from '../../core/files/limits.ts';
import { readUserFile } from '../../core/files/user-file.ts';
import { firstLine, parseJson } from '../../core/text.ts';
import { type History, type HistoryRecord, leaseOf, type OperationRecord, RECORD_SCHEMA } from './history.ts';

const invalid = (text: string, cause?: unknown) => new QuorateError('DRILL_HISTORY_INVALID', text, { cause });

/** Throws DRILL_HISTORY_INVALID. */
export async function readHistory(path: string): Promise<History> {
  const text = await readUserFile(path, FILE_LIMITS.record)
    .then(String)
    .catch((cause: NodeJS.ErrnoException) => {
      const why = cause.code === 'ENOENT' ? 'does not exist' : `cannot be read: ${cause.code ?? cause.message}`;
      throw invalid(`${path} ${why}`, cause);
    });
  return parseHistory(text, path);
}

/** `source` names the text in errors. Only the last line may be cut off. Throws DRILL_HISTORY_INVALID. */
export function parseHistory(text: string, source = 'history'): History {
  const lines = text.split('\n');
  const rest = lines.pop() ?? '';
  const records = lines.map((line, index) => parseRecord(line, `${source}:${index + 1}`));
  if (rest === '') return sortRecords(records, source);
  const last = parseJson(rest) !== undefined ? [parseRecord(rest, `${source}:${lines.length + 1}`)] : [];
  return { ...sortRecords([...records, ...last], source), truncated: true };
}

function parseRecord(line: string, place: string): HistoryRecord {
  const json = parseJson(line);
  if (json === undefined) throw invalid(`${place}: not JSON: ${line.slice(0, 80)}`);
  const parsed = RECORD_SCHEMA.safeParse(json);
  if (!parsed.success) {
    const [issue] = parsed.error.issues;
    throw invalid(`${place}: ${issue?.path.join('.') || 'record'}: ${firstLine(issue?.message ?? 'invalid')}`);
  }
  const record = parsed.data;
  const problem = record.kind === 'op' ? problemOf(record) : undefined;
  if (problem !== undefined) throw invalid(`${place}: ${problem}`);
  if (record.kind === 'state' && record.what === 'lease') leaseOf(record);
  return record;
}

/** The field that checkers need and this operation lacks. */
function problemOf({ name, key, value, type }: OperationRecord): string | undefined {
  if (name === 'ask') return undefined;
  if (key === undefined) return `${name} without a key`;
  if (name === 'read') return type === 'ok' && value === undefined ? 'a successful read without a value' : undefined;
  return typeof value === 'string' ? undefined : `${name} without a value`;
}

/** Throws DRILL_HISTORY_INVALID unless the first record, and no other, is a header. */
export function sortRecords(records: readonly HistoryRecord[], source = 'history'): History {
  const [header, ...others] = records;
  if (header?.kind !== 'header') throw invalid(`${source}: the header is missing`);
  if (others.some(({ kind }) => kind === 'header')) throw invalid(`${source}: more than one header`);
  return {
    header,
    operations: ofKind(records, 'op').sort((a, b) => a.invoke - b.invoke),
    watch: ofKind(records, 'watch').sort(byTime),
    states: ofKind(records, 'state').sort(byTime),
    faults: ofKind(records, 'fault').sort(byTime),
    marks: ofKind(records, 'mark').sort(byTime),
    finals: ofKind(records, 'final').sort(byTime),
    replicas: ofKind(records, 'replica').sort(byTime),
    costs: ofKind(records, 'cost').sort(byTime),
  };
}

function ofKind<K extends HistoryRecord['kind']>(records: readonly HistoryRecord[], kind: K) {
  return records.filter((record): record is Extract<HistoryRecord, { kind: K }> => record.kind === kind);
}

const byTime = (a: { readonly t: number }, b: { readonly t: number }) => a.t - b.t;
