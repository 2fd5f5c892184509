// Registers are linearizable: every read sees the latest write, in an order that agrees with real time. Decided
// exactly, because no value is written twice: Gibbons and Korach, "Testing Shared Memories", SIAM J. Comput. 26(4),
// 1997.
import type { FinalRecord, History, OperationRecord } from '../history/history.ts';
import type { Anomaly, CheckResult } from '../judging/report-model.ts';
import { probingEnd } from '../judging/windows.ts';
import { operationLine, pluralize, quoted, seconds, toCheckResult } from './evidence.ts';

interface Register {
  readonly key: string;
  /** null: the register did not exist. */
  readonly initial: string | null;
  /** The writes by value. */
  readonly writes: Map<string, OperationRecord>;
  /** Only the reads that got a response. */
  readonly reads: OperationRecord[];
}

/** A write with an unclear result may take effect at any later time, or never. */
export function checkRegisters(history: History): CheckResult {
  const registers = registersOf(history);
  const anomalies = registers.flatMap((register) => {
    const impossible = register.reads.flatMap((read) => impossibleRead(register, read));
    return [...impossible, ...staleReads(register)];
  });
  const writes = registers.flatMap((register) => [...register.writes.values()]);
  const writesOfType = (wanted: OperationRecord['type']) => writes.filter(({ type }) => type === wanted).length;
  const counts = {
    registers: registers.length,
    writes: writesOfType('ok'),
    reads: registers.reduce((sum, { reads }) => sum + reads.length, 0),
    uncertain: writesOfType('info'),
    anomalies: anomalies.length,
  };
  return toCheckResult('registers', {
    counts,
    anomalies,
    doubt: counts.reads === 0 ? 'no register read succeeded' : undefined,
    detail: `${pluralize(registers.length, 'register')}, ${pluralize(counts.writes, 'write')} and ${pluralize(counts.reads, 'read')}: linearizable`,
  });
}

function registersOf(history: History): readonly Register[] {
  const { header, operations, finals } = history;
  const registers = new Map<string, Register>();
  const registerOf = (key: string): Register => {
    const known = registers.get(key) ?? { key, initial: header.registers[key] ?? null, writes: new Map(), reads: [] };
    registers.set(key, known);
    return known;
  };
  for (const operation of operations) {
    const { name, key = '', value, type } = operation;
    if (name === 'write' && typeof value === 'string') registerOf(key).writes.set(value, operation);
    if (name === 'read' && type === 'ok') registerOf(key).reads.push(operation);
  }
  const end = probingEnd(history);
  for (const final of finals) registers.get(final.key)?.reads.push(finalRead(final, end));
  return [...registers.values()];
}

/** The final read began after probing ended, at some time before it was recorded. */
function finalRead({ key, t, present }: FinalRecord, probingEndMs: number): OperationRecord {
  const asked = { kind: 'op', series: 'final reading', process: 0, name: 'read', key } as const;
  return { ...asked, value: present[0] ?? null, invoke: Math.min(probingEndMs, t), complete: t, type: 'ok' };
}

/** A read that no order of operations explains. */
function impossibleRead({ key, initial, writes }: Register, read: OperationRecord): readonly Anomaly[] {
  const value = read.value ?? null;
  if (value === initial) return [];
  const write = value === null ? undefined : writes.get(value);
  const anomaly = (why: string): readonly Anomaly[] => [
    {
      t: read.complete,
      text: `read of ${quoted(value)} from ${key} at ${seconds(read.complete)}, ${why}`,
      excerpt: linesOf([write, read]),
    },
  ];
  if (value === null) return anomaly(`though it held ${quoted(initial)} from the beginning and is never deleted`);
  if (write === undefined) return anomaly('which no client wrote');
  if (write.type === 'fail') return anomaly('whose write definitely failed');
  if (read.complete < write.invoke) return anomaly(`before it was written at ${seconds(write.invoke)}`);
  return [];
}

function linesOf(operations: readonly (OperationRecord | undefined)[]): readonly string[] {
  const involved = new Set(operations.filter((operation) => operation !== undefined));
  return [...involved].sort((a, b) => a.invoke - b.invoke).map(operationLine);
}

/**
 * All operations on one value. The register held it at some moment up to `firstEnd`, and at some moment from
 * `lastBegin` on.
 */
interface Zone {
  readonly value: string | null;
  /** undefined: the register held it from the beginning. */
  readonly write: OperationRecord | undefined;
  readonly first: OperationRecord | undefined;
  readonly firstEnd: number;
  readonly last: OperationRecord | undefined;
  readonly lastBegin: number;
}

function staleReads(register: Register): readonly Anomaly[] {
  const { key, initial, writes } = register;
  const reads = Map.groupBy(
    register.reads.filter((read) => impossibleRead(register, read).length === 0),
    ({ value = null }) => value,
  );
  const zones = [...new Set([initial, ...writes.keys()])].flatMap((value) => {
    const write = value === null ? undefined : writes.get(value);
    const ofValue = reads.get(value) ?? [];
    const tookEffect = write === undefined || write.type === 'ok' || ofValue.length > 0;
    return tookEffect ? [zoneOf(value, write, ofValue)] : [];
  });
  return conflictsOf(zones).map((conflict) => staleRead(key, conflict));
}

function zoneOf(value: string | null, write: OperationRecord | undefined, reads: readonly OperationRecord[]): Zone {
  const operations = write === undefined ? reads : [write, ...reads];
  const best = (isBetter: (a: OperationRecord, b: OperationRecord) => boolean) =>
    operations.reduce<OperationRecord | undefined>(
      (found, next) => (found && !isBetter(next, found) ? found : next),
      undefined,
    );
  const first = write && best((a, b) => completionOf(a) < completionOf(b));
  const last = best((a, b) => a.invoke > b.invoke);
  return {
    value,
    write,
    first,
    firstEnd: first === undefined ? Number.NEGATIVE_INFINITY : completionOf(first),
    last,
    lastBegin: last?.invoke ?? Number.NEGATIVE_INFINITY,
  };
}

function completionOf({ type, complete }: OperationRecord): number {
  return type === 'info' ? Number.POSITIVE_INFINITY : complete;
}

/** Two values that cannot be ordered either way, given their reads. */
interface Conflict {
  /** The value that was seen again after the other value. */
  readonly stale: Zone;
  readonly other: Zone;
}

/**
 * A zone is forward if one of its operations ended before another began: the register held the value all that time. The
 * register is linearizable exactly if no forward zones overlap, and none encloses another zone. Finds each zone at most
 * once as the later one of a pair, in O(n log n).
 */
function conflictsOf(zones: readonly Zone[]): readonly Conflict[] {
  const isForward = ({ firstEnd, lastBegin }: Zone) => firstEnd < lastBegin;
  const forward = zones.filter(isForward).sort((a, b) => a.firstEnd - b.firstEnd);
  const others = zones.filter((zone) => !isForward(zone)).sort((a, b) => a.lastBegin - b.lastBegin);
  return [...overlaps(forward), ...enclosures(forward, others)];
}

function overlaps(forward: readonly Zone[]): readonly Conflict[] {
  const found: Conflict[] = [];
  let longest: Zone | undefined;
  for (const zone of forward) {
    if (longest !== undefined && zone.firstEnd < longest.lastBegin) found.push(conflict(longest, zone));
    longest = longer(longest, zone);
  }
  return found;
}

function enclosures(forward: readonly Zone[], others: readonly Zone[]): readonly Conflict[] {
  const found: Conflict[] = [];
  let longest: Zone | undefined;
  let next = 0;
  for (const zone of others) {
    for (let begun = forward[next]; begun !== undefined && begun.firstEnd < zone.lastBegin; begun = forward[next]) {
      longest = longer(longest, begun);
      next += 1;
    }
    if (longest !== undefined && zone.firstEnd < longest.lastBegin) found.push(conflict(longest, zone));
  }
  return found;
}

/** Of all zones that have begun, only the one that ends last can conflict with the next. */
function longer(a: Zone | undefined, b: Zone): Zone {
  return a !== undefined && a.lastBegin >= b.lastBegin ? a : b;
}

function conflict(a: Zone, b: Zone): Conflict {
  const isFirst = wasWrittenBefore(a, b) || (!wasWrittenBefore(b, a) && a.lastBegin >= b.lastBegin);
  return isFirst ? { stale: a, other: b } : { stale: b, other: a };
}

function wasWrittenBefore({ write }: Zone, { write: later }: Zone): boolean {
  return write === undefined || (later !== undefined && completionOf(write) < later.invoke);
}

/** `read of "v17" from r1 at 12.310 s after "v18" had been read at 12.100 s` */
function staleRead(key: string, { stale, other }: Conflict): Anomaly {
  const began = stale.lastBegin;
  const between = other.last !== undefined && other.last.complete < began ? other.last : other.first;
  const t = stale.last?.complete ?? began;
  const seen = between?.name === 'write' ? 'written' : 'read';
  const text =
    `read of ${quoted(stale.value)} from ${key} at ${seconds(t)} after ` +
    `${quoted(other.value)} had been ${seen} at ${seconds(between?.complete ?? 0)}`;
  const origin =
    stale.first === undefined ? [`${seconds(0)}  ${key} = ${quoted(stale.value)}, from the beginning`] : [];
  return { t, text, excerpt: [...origin, ...linesOf([stale.first, other.first, other.last, stale.last])] };
}
