// What a drill proves on any host. Its verdict is also about times, so no test asserts it.
import { join } from 'node:path';
import { expect } from 'vitest';
import { readHistory } from '../../../src/drills/history/read-history.ts';
import type { DrillReport, ScenarioReport } from '../../../src/drills/judging/report-model.ts';
import { historyName } from '../../../src/drills/storage/store.ts';
import { CLUSTER, quorate } from '../cli.ts';

/** The check of the probes' clock is about figures only. */
const CORRECT = [
  ...['recording', 'processes', 'values', 'probes'],
  ...['lost-writes', 'registers', 'watch', 'leases', 'replicas'],
];

/** 0 pass, 8 fail, 9 unknown: verdicts over figures too. Any other exit code is an error. */
export async function verdictOf(...args: readonly string[]): Promise<DrillReport> {
  const { exitCode, stdout, stderr } = await quorate([...args, '-o', 'json']);
  expect([0, 8, 9], `${stderr}\n${stdout}`).toContain(exitCode);
  return JSON.parse(stdout) as DrillReport;
}

export const scenariosRun = ({ scenarios }: DrillReport): readonly ScenarioReport[] =>
  scenarios.filter(({ verdict }) => verdict !== 'skipped');

export const directoryOf = ({ runs }: DrillReport): string =>
  join(process.env.QUORATE_STATE_DIR ?? '/var/lib/quorate', 'drills', CLUSTER, runs[0] ?? '');

/** Every scenario ran to its end, wrote before and after its fault, and lost nothing. */
export async function expectCorrect(report: DrillReport): Promise<void> {
  expectChecksPassed(report);
  for (const { scenario, runs } of scenariosRun(report)) {
    const { operations } = await readHistory(join(directoryOf(report), historyName(scenario, 1)));
    const writes = operations.filter(({ type, name }) => type === 'ok' && (name === 'write' || name === 'add'));
    const hitMs = runs[0]?.faults[0]?.injectedMs ?? expect.fail(`${scenario}: no fault`);
    expect(
      writes.some(({ complete }) => complete < hitMs),
      `${scenario}: before the fault`,
    ).toBe(true);
    expect(
      writes.some(({ invoke }) => invoke > hitMs),
      `${scenario}: after the fault`,
    ).toBe(true);
  }
}

/** The part of that which needs no history: every scenario ran to its end, and all checks but those of times pass. */
export function expectChecksPassed(report: DrillReport): void {
  const ran = scenariosRun(report);
  expect(ran).not.toEqual([]);
  const errors = ran.flatMap(({ runs }) => runs.flatMap(({ scenario, error }) => error && `${scenario}: ${error}`));
  expect(errors.filter(Boolean)).toEqual([]);
  expect(report.lost).toBe(0);
  const checks = ran.flatMap(({ scenario, checks }) =>
    checks.filter(({ check }) => CORRECT.includes(check)).map((result) => ({ scenario, ...result })),
  );
  expect(checks).toHaveLength(ran.length * CORRECT.length);
  expect(checks.filter(({ verdict }) => verdict !== 'pass')).toEqual([]);
}
