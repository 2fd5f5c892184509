// At the end every acknowledged element is there, and no element that was never added.
import type { FinalRecord, History, OperationRecord } from '../history/history.ts';
import type { Anomaly, CheckResult } from '../judging/report-model.ts';
import { operationLine, pluralize, quoted, seconds, toCheckResult } from './evidence.ts';

/** Most lost elements shown in an excerpt. */
const SHOWN = 5;

interface SetOutcome {
  readonly adds: readonly OperationRecord[];
  readonly final: FinalRecord;
  readonly lost: readonly OperationRecord[];
  /** Adds with an unclear result that took effect. */
  readonly recovered: number;
  /** Elements that were never added successfully. */
  readonly phantoms: readonly string[];
  /** Adds acknowledged after the final reading began, which need not show them. */
  readonly unread: number;
}

/** Checks only sets: a register shows just its last value, so the `registers` checker covers registers. */
export function checkLostWrites(history: History): CheckResult {
  const adds = history.operations.filter(({ name }) => name === 'add');
  const sets = Map.groupBy(adds, ({ key = '' }) => key);
  const finals = new Map(history.finals.map((final) => [final.key, final]));
  const outcomes = [...sets].flatMap(([key, ofSet]) => {
    const final = finals.get(key);
    return final === undefined ? [] : [outcomeOf(ofSet, final)];
  });
  const sum = (of: (outcome: SetOutcome) => number) => outcomes.reduce((total, outcome) => total + of(outcome), 0);
  const counts = {
    acknowledged: adds.filter(({ type }) => type === 'ok').length,
    lost: sum(({ lost }) => lost.length),
    uncertain: adds.filter(({ type }) => type === 'info').length,
    recovered: sum(({ recovered }) => recovered),
    phantoms: sum(({ phantoms }) => phantoms.length),
  };
  const { acknowledged, uncertain, recovered } = counts;
  const anomalies = outcomes.flatMap((outcome) => [
    ...lossOf(outcome, acknowledged),
    ...outcome.phantoms.map((element) => phantomOf(element, outcome)),
  ]);
  const tail = uncertain === 0 ? '' : `; of ${pluralize(uncertain, 'uncertain write')}, ${recovered} took effect`;
  const detail = `${pluralize(acknowledged, 'acknowledged write')}, none lost${tail}`;
  const unreadSets = [...sets.keys()].filter((key) => !finals.has(key));
  const late = sum(({ unread }) => unread);
  return toCheckResult('lost-writes', { counts, anomalies, doubt: doubtOf(unreadSets, late, acknowledged), detail });
}

function doubtOf(unreadSets: readonly string[], late: number, acknowledged: number): string | undefined {
  if (unreadSets.length > 0) return `${unreadSets.join(', ')} was not read at the end`;
  if (late > 0) return `${pluralize(late, 'write')} acknowledged after the final reading had begun`;
  return acknowledged === 0 ? 'no write was acknowledged' : undefined;
}

function outcomeOf(adds: readonly OperationRecord[], final: FinalRecord): SetOutcome {
  const present = new Set(final.present);
  const isPresent = ({ value }: OperationRecord) => typeof value === 'string' && present.has(value);
  const possible = new Set(adds.filter(({ type }) => type !== 'fail').map(({ value }) => value));
  const missing = adds.filter((add) => add.type === 'ok' && !isPresent(add));
  return {
    adds,
    final,
    lost: missing.filter(({ complete }) => complete <= final.t),
    unread: missing.filter(({ complete }) => complete > final.t).length,
    recovered: adds.filter((add) => add.type === 'info' && isPresent(add)).length,
    phantoms: final.present.filter((element) => !possible.has(element)),
  };
}

function lossOf({ lost, final }: SetOutcome, acknowledged: number): readonly Anomaly[] {
  const [first] = lost;
  if (first === undefined) return [];
  const text =
    `${pluralize(lost.length, 'write')} of ${pluralize(acknowledged, 'acknowledged write')} lost, starting with ` +
    `${quoted(first.value)}, acknowledged at ${seconds(first.complete)}`;
  return [{ t: first.complete, text, excerpt: [...lost.slice(0, SHOWN).map(operationLine), finalLine(final)] }];
}

function phantomOf(element: string, { adds, final }: SetOutcome): Anomaly {
  const failed = adds.filter(({ value }) => value === element);
  const why = failed.length === 0 ? 'no client added it' : 'the request to add it definitely failed';
  const text = `${quoted(element)} is in ${final.key}, but ${why}`;
  return { t: final.t, text, excerpt: [...failed.map(operationLine), finalLine(final)] };
}

function finalLine({ t, key, present }: FinalRecord): string {
  return `${seconds(t)}  final reading of ${key}: ${pluralize(present.length, 'element')}`;
}
