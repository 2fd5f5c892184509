// What the other checkers rely on. If one of these does not hold, the drill proves nothing, but the cluster is not to
// blame: unknown, never fail.
import type { History, OperationRecord } from '../history/history.ts';
import type { Anomaly, CheckResult } from '../judging/report-model.ts';
import { isSuccess, operationsBySeries } from '../judging/windows.ts';
import { andMore, operationLine, pluralize, quoted, seconds, toCheckResult } from './evidence.ts';

export function checkAssumptions(history: History): readonly CheckResult[] {
  return [checkRecording, checkProcesses, checkValues, checkClock, checkProbes].map((check) => check(history));
}

function resultOf(
  check: string,
  detail: string,
  problems: readonly Anomaly[],
  counts: CheckResult['counts'],
): CheckResult {
  const [first] = problems;
  if (first === undefined) return toCheckResult(check, { counts, detail });
  return { ...toCheckResult(check, { counts, detail, doubt: `${first.text}${andMore(problems)}` }), anomaly: first };
}

const problem = (t: number, text: string, excerpt: readonly string[] = []): Anomaly => ({ t, text, excerpt });

/** The history is complete, and no operation ends before it begins. */
function checkRecording({ operations, marks, truncated }: History): CheckResult {
  const hasEnded = marks.some(({ mark }) => mark === 'probing-ended');
  const problems = [
    ...(truncated ? [problem(0, 'the history is truncated')] : []),
    ...(hasEnded ? [] : [problem(0, 'the history ends before probing had ended')]),
    ...operations
      .filter(({ invoke, complete }) => !(complete >= invoke))
      .map((operation) => {
        const text = `an operation ends before it begins, at ${seconds(operation.invoke)}`;
        return problem(operation.invoke, text, [operationLine(operation)]);
      }),
  ];
  const detail = `${pluralize(operations.length, 'operation')}, recorded to the end`;
  return resultOf('recording', detail, problems, { operations: operations.length });
}

/** A client has one operation at a time, and none after one with an unclear result. */
function checkProcesses({ operations }: History): CheckResult {
  const former = new Map<number, OperationRecord>();
  const problems: Anomaly[] = [];
  for (const operation of operations) {
    const { process, invoke } = operation;
    const before = former.get(process);
    if (before !== undefined && (before.type === 'info' || before.complete > invoke)) {
      const text = `client ${process} had two operations at a time at ${seconds(invoke)}`;
      problems.push(problem(invoke, text, [operationLine(before), operationLine(operation)]));
    }
    former.set(process, operation);
  }
  const detail = `${pluralize(former.size, 'client')}, one operation at a time each`;
  return resultOf('processes', detail, problems, { processes: former.size });
}

/** No register gets the same value twice, including its initial value, so each read identifies its write. */
function checkValues({ header, operations }: History): CheckResult {
  const pairOf = (key: string, value: string) => JSON.stringify([key, value]);
  const writers = new Map(
    Object.entries(header.registers).map(([key, value]) => [
      pairOf(key, value),
      `${key} held ${quoted(value)} at the beginning`,
    ]),
  );
  const problems: Anomaly[] = [];
  let writes = 0;
  for (const operation of operations) {
    const { name, key = '', value, invoke } = operation;
    if (name !== 'write' || typeof value !== 'string') continue;
    writes += 1;
    const pair = pairOf(key, value);
    const before = writers.get(pair);
    const line = operationLine(operation);
    if (before === undefined) writers.set(pair, line);
    else problems.push(problem(invoke, `${quoted(value)} was written to ${key} twice`, [before, line]));
  }
  return resultOf('values', `${pluralize(writes, 'write')}, each with a unique value`, problems, { writes });
}

/** The limit for the median timer lag per second. Garbage collection and the kernel always cause some lag. */
const MAX_LAG_MS = 10;
const MAX_LATE_SHARE = 0.5;
/** A client's timeout: a longer timer lag hides any outage. expectations.ts handles shorter lags. */
const WORST_LAG_MS = 1_000;

/** Timers were on time, so the figures are those of the cluster and not of this host. */
function checkClock({ marks, costs }: History): CheckResult {
  // Opening all connections at once delays timers, but nothing is measured then.
  const from = marks.find(({ mark }) => mark === 'steady')?.t ?? 0;
  const lags = costs.filter(({ t }) => t > from).map(({ lagMs }) => lagMs);
  const late = lags.filter((lagMs) => lagMs > MAX_LAG_MS).length;
  const counts = { samples: lags.length, late };
  const worst = Math.max(0, ...lags);
  const detail = `timers more than ${MAX_LAG_MS} ms late in ${late} of ${lags.length} seconds, ${worst.toFixed(1)} ms at worst`;
  const isOnTime = late <= lags.length * MAX_LATE_SHARE && worst <= WORST_LAG_MS;
  const doubt = lags.length === 0 ? 'timer lag was not measured' : isOnTime ? undefined : detail;
  return toCheckResult('clock', { counts, doubt, detail });
}

/** All probes worked before the first fault: one that never worked cannot show an outage. */
function checkProbes(history: History): CheckResult {
  const { header, faults, marks, watch } = history;
  const steady = marks.find(({ mark }) => mark === 'steady');
  const firstFault = faults[0]?.t ?? Number.POSITIVE_INFINITY;
  const streams = new Set(watch.filter(({ t }) => t <= firstFault).map(({ series }) => series));
  const operations = operationsBySeries(history);
  const hasWorked = ({ name, connection }: (typeof header.series)[number]): boolean =>
    connection === 'stream'
      ? streams.has(name)
      : (operations.get(name) ?? []).some((operation) => isSuccess(operation) && operation.complete <= firstFault);
  const problems = [
    ...(steady === undefined ? [problem(0, 'no steady state was recorded before the drill')] : []),
    ...(steady !== undefined && steady.t > firstFault
      ? [problem(firstFault, 'the first fault was injected before the steady state')]
      : []),
    ...(header.series.length === 0 ? [problem(0, 'nothing was probed')] : []),
    ...header.series
      .filter((series) => !hasWorked(series))
      .map(({ name }) => problem(0, `${name} never succeeded before the first fault`)),
  ];
  const count = header.series.length;
  const detail = `${pluralize(count, 'series', 'series')}, all working before the first fault`;
  return resultOf('probes', detail, problems, { series: count });
}
