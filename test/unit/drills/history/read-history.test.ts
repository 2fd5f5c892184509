import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import type { HistoryRecord } from '../../../../src/drills/history/history.ts';
import { parseHistory, readHistory } from '../../../../src/drills/history/read-history.ts';
import { createRecorder } from '../../../../src/drills/history/recorder.ts';
import {
  cost,
  fault,
  final,
  header,
  lease,
  mark,
  op,
  read,
  state,
  watch,
  write,
} from '../../../helpers/drills/build.ts';
import { useFileDirectory } from '../../../helpers/system/directory.ts';

const text = (...records: readonly HistoryRecord[]) => records.map((record) => `${JSON.stringify(record)}\n`).join('');
const invalid = expect.objectContaining({ code: 'DRILL_HISTORY_INVALID' });
const scratch = useFileDirectory();

describe('a history', () => {
  it('is grouped by kind and sorted by time, operations by their start', () => {
    const records = [
      ...[write(20, 30, 'b'), write(0, 90, 'a'), read(5, 6, null)],
      ...[watch(9, 'put', 7, 'r', 'a'), watch(8, 'listed', 6)],
      ...[state(3, 'node', 'cp1', 'NotReady'), state(2, 'node', 'cp1', 'Ready')],
      ...[fault(12, 'injected'), fault(11, 'injecting'), mark(1, 'steady'), final(99, ['x']), cost(50, 1)],
    ];
    const parsed = parseHistory(text(header(), ...records));
    expect(parsed.header).toEqual(header());
    expect(parsed.operations.map(({ invoke }) => invoke)).toEqual([0, 5, 20]);
    for (const kind of ['watch', 'states', 'faults', 'marks', 'finals', 'costs'] as const)
      expect(parsed[kind].map(({ t }) => t)).toEqual(parsed[kind].map(({ t }) => t).toSorted((a, b) => a - b));
    const { header: _, ...kinds } = parsed;
    expect(Object.values(kinds).flat()).toHaveLength(records.length);
    expect(parsed.truncated).toBeUndefined();
  });

  it('is read without a truncated last line, and marked as truncated', () => {
    const whole = text(header(), write(0, 1, 'a'), write(2, 3, 'b'));
    const parsed = parseHistory(whole.slice(0, -20));
    expect(parsed.operations.map(({ value }) => value)).toEqual(['a']);
    expect(parsed.truncated).toBe(true);
    expect(parseHistory(whole.slice(0, -1))).toMatchObject({ truncated: true, operations: [{}, { value: 'b' }] });
  });

  it.each([
    ['is empty', ''],
    ['has no header', text(write(0, 1, 'a'))],
    ['begins with something else', text(write(0, 1, 'a'), header())],
    ['has two headers', text(header(), header())],
    ['has a line that is no JSON', `${text(header())}{"kind":\n${text(write(0, 1, 'a'))}`],
    ['has an empty line', `${text(header())}\n`],
    ['is of another version', text({ ...header(), version: 2 } as unknown as HistoryRecord)],
    ['has a record of an unknown kind', text(header(), { kind: 'rumour', t: 1 } as unknown as HistoryRecord)],
    ['has a time that is no number', text(header(), mark('now' as unknown as number, 'steady'))],
    ['has a write without a key', text(header(), op(0, 1, { name: 'write', value: 'a' }))],
    ['has a write without a value', text(header(), op(0, 1, { name: 'write', key: 'r' }))],
    ['has a successful read without a value', text(header(), op(0, 1, { name: 'read', key: 'r' }))],
    ['has a lease that is none', text(header(), state(1, 'lease', 'kube-scheduler', '{"holder":"cp1"}'))],
  ])('is refused if it %s', (_name, bad) => {
    expect(() => parseHistory(bad)).toThrow(invalid);
  });

  it('names the file, the line and the field of what is wrong', () => {
    const bad = text(header(), write(0, 1, 'a'), { ...write(2, 3, 'b'), type: 'maybe' } as unknown as HistoryRecord);
    expect(() => parseHistory(bad, 'x.ndjson')).toThrow(/^x\.ndjson:3: type: /);
  });

  it('may have reads that were not answered, and leases', () => {
    const unanswered = op(0, 1, { name: 'read', key: 'r', type: 'info' });
    expect(parseHistory(text(header(), unanswered, lease(1, {}))).operations).toEqual([unanswered]);
  });

  it('is read back as it was recorded', async () => {
    const path = join(scratch, 'recorded.ndjson');
    const recorder = createRecorder(path);
    recorder.write(header());
    recorder.write(write(1.25, 2.5, 'a'));
    await recorder.close();
    expect(await readHistory(path)).toMatchObject({ operations: [{ value: 'a', invoke: 1.25 }] });
  });

  it('is not taken as complete if it could not be written', async () => {
    const path = join(scratch, 'taken.ndjson');
    writeFileSync(path, 'of somebody else');
    const recorder = createRecorder(path);
    recorder.write(header());
    await expect(recorder.close()).rejects.toEqual(invalid);
  });

  it('is refused if it is missing or unreadable', async () => {
    await expect(readHistory(join(scratch, 'missing.ndjson'))).rejects.toEqual(invalid);
    writeFileSync(join(scratch, 'bad.ndjson'), 'no\n');
    await expect(readHistory(join(scratch, 'bad.ndjson'))).rejects.toThrow(/bad\.ndjson:1: not JSON/);
  });
});
