// All checkers: first the assumptions, then what relies on them (ADR 0005).
import { messageOf } from '../../core/errors.ts';
import type { History } from '../history/history.ts';
import type { CheckResult } from '../judging/report-model.ts';
import { checkAssumptions } from './assumptions.ts';
import { checkLeases } from './leases.ts';
import { checkLostWrites } from './lost-writes.ts';
import { checkRegisters } from './registers.ts';
import { checkReplicas } from './replicas.ts';
import { checkWatch } from './watch.ts';

interface Checker {
  readonly check: string;
  readonly assumes: readonly string[];
  readonly run: (history: History) => CheckResult;
}

// No checker relies on `clock`: late timers can hide an anomaly, but not invent one.
const CHECKERS: readonly Checker[] = [
  { check: 'lost-writes', assumes: ['recording'], run: checkLostWrites },
  { check: 'replicas', assumes: ['recording'], run: checkReplicas },
  { check: 'registers', assumes: ['recording', 'processes', 'values'], run: checkRegisters },
  { check: 'watch', assumes: ['recording'], run: checkWatch },
  { check: 'leases', assumes: ['recording'], run: checkLeases },
];

/** Pure. A checker is unknown if it throws, or if one of its assumptions does not hold. */
export function checkHistory(history: History): readonly CheckResult[] {
  const assumptions = checkAssumptions(history);
  return [...assumptions, ...CHECKERS.map((checker) => runChecker(checker, history, assumptions))];
}

function runChecker(checker: Checker, history: History, assumptions: readonly CheckResult[]): CheckResult {
  const { check, assumes, run } = checker;
  const unknown = (detail: string): CheckResult => ({ check, verdict: 'unknown', detail, counts: {} });
  const broken = assumptions.find((result) => assumes.includes(result.check) && result.verdict !== 'pass');
  if (broken !== undefined) return unknown(`not checked, because ${broken.check} does not hold: ${broken.detail}`);
  try {
    return run(history);
  } catch (error) {
    return unknown(`the checker failed: ${messageOf(error)}`);
  }
}
