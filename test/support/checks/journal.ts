// What a run did, from its journal: the order of steps is the same on a fast host and on a slow one.
import { expect } from 'vitest';
import type { RunReport, RunStep } from '../../../src/change/records/run-report.ts';
import { CLUSTER, mustRun } from '../cli.ts';

/** The newest run on the shared cluster. */
export async function lastRun(): Promise<RunReport> {
  return JSON.parse((await mustRun(['runs', 'show', '--cluster', CLUSTER, '-o', 'json'])).stdout) as RunReport;
}

/** Steps whose id ends with one of `kinds`, such as `roll` of `cp1/roll`, in the order in which they began. */
export function stepsOf({ phases }: RunReport, ...kinds: readonly string[]): readonly RunStep[] {
  const steps = phases.flatMap((phase) => phase.steps).filter(({ id }) => kinds.includes(id.replace(/^.*\//, '')));
  return steps.sort((a, b) => a.startedMs - b.startedMs);
}

/** Each step ended before the next one began. */
export function expectOneAfterAnother(steps: readonly RunStep[]): void {
  const early = steps.filter(({ startedMs }, index) => {
    const before = steps[index - 1];
    return before !== undefined && startedMs < before.startedMs + (before.durationMs ?? Number.POSITIVE_INFINITY);
  });
  expect(early.map(({ id }) => id)).toEqual([]);
}
