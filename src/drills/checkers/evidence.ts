// Shared by all checkers: the verdict from their findings, and records as readable lines.
import type { OperationRecord, StateRecord, WatchRecord } from '../history/history.ts';
import type { Anomaly, CheckResult } from '../judging/report-model.ts';

interface Findings {
  readonly counts: CheckResult['counts'];
  readonly anomalies?: readonly Anomaly[];
  /** Why the evidence is insufficient. */
  readonly doubt?: string | undefined;
  /** What was checked. */
  readonly detail: string;
}

/** Fails with the earliest anomaly. Otherwise the verdict is unknown if there is a doubt, else pass. */
export function toCheckResult(check: string, { counts, anomalies = [], doubt, detail }: Findings): CheckResult {
  const [first] = [...anomalies].sort((a, b) => a.t - b.t);
  if (first !== undefined) {
    return { check, verdict: 'fail', detail: `${first.text}${andMore(anomalies)}`, counts, anomaly: first };
  }
  return { check, verdict: doubt === undefined ? 'pass' : 'unknown', detail: doubt ?? detail, counts };
}

export function andMore({ length }: readonly Anomaly[]): string {
  return length === 1 ? '' : ` (and ${length - 1} more)`;
}

/** `12.345 s` */
export function seconds(ms: number): string {
  return `${(ms / 1000).toFixed(3)} s`;
}

/** `1 write`, `14,210 writes` */
export function pluralize(count: number, noun: string, plural = `${noun}s`): string {
  return `${count.toLocaleString('en-US')} ${count === 1 ? noun : plural}`;
}

export function quoted(value: string | null | undefined): string {
  return typeof value === 'string' ? `"${value}"` : 'nothing';
}

/** `12.100–12.113 s  api-read-new  client 4  read r1 = "v18"  ok, revision 5120` */
export function operationLine(operation: OperationRecord): string {
  const { series, process, name, key = '', value, invoke, complete, type, revision, error } = operation;
  const what = value === undefined ? `${name} ${key}` : `${name} ${key} = ${quoted(value)}`;
  const answer = [type, ...(revision === undefined ? [] : [`revision ${revision}`]), ...(error ? [error] : [])];
  const time = `${(invoke / 1000).toFixed(3)}–${seconds(complete)}`;
  return [time, series, `client ${process}`, what.trim(), answer.join(', ')].join('  ');
}

/** `12.100 s  api-watch  put r1 = "v18"  revision 5120` */
export function watchLine({ t, series, event, key, value, revision, error }: WatchRecord): string {
  const what = key === undefined ? event : `${event} ${key}${value === undefined ? '' : ` = ${quoted(value)}`}`;
  const rest = [...(revision === undefined ? [] : [`revision ${revision}`]), ...(error ? [error] : [])];
  return [seconds(t), series, what, ...(rest.length === 0 ? [] : [rest.join(', ')])].join('  ');
}

/** `12.100 s  lease kube-scheduler  {"holder":"cp1_…", …}` */
export function stateLine({ t, what, subject, value }: StateRecord): string {
  return [seconds(t), `${what} ${subject}`, value].join('  ');
}
