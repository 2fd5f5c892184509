// `make test-all`: the tests that have waited longest, within a given time.
import type { TestRecord } from './record.ts';
import type { Sources } from './sources.ts';
import { sharedClusterOf, type Test } from './suites.ts';

/** For a test whose record does not show how long a whole run takes. */
const ASSUMED_SECONDS = 20 * 60;

export interface Rotation {
  /** In the order of their files. */
  readonly tests: readonly Test[];
  readonly record: TestRecord;
  readonly dateOf: Sources['dateOf'];
  readonly budgetSeconds: number;
}

export function parseBudget(minutes: string | undefined): number {
  if (!minutes) return Number.POSITIVE_INFINITY;
  if (!/^[1-9]\d*$/.test(minutes))
    throw new Error(`MINUTES must be a whole number above 0, not "${minutes}". Try: make test-all MINUTES=60`);
  return Number(minutes) * 60;
}

/** No result first, then failed, then the oldest. An unknown date counts as the oldest. */
function inTurn({ tests, record, dateOf }: Rotation): readonly Test[] {
  const keyed = tests.map((test) => {
    const entry = record.tests[test.name];
    if (entry === undefined) return { test, rank: 0, time: 0 };
    const date = entry.date ?? dateOf(entry.commit);
    return { test, rank: entry.outcome === 'failed' ? 1 : 2, time: date === undefined ? 0 : Date.parse(date) };
  });
  return keyed.sort((a, b) => a.rank - b.rank || a.time - b.time).map(({ test }) => test);
}

function expectedSeconds({ name }: Test, { record, budgetSeconds }: Rotation): number {
  const entry = record.tests[name];
  if (entry?.outcome === 'passed') return entry.seconds;
  // A guess must not keep a test out of every run.
  return Math.max(entry?.seconds ?? 0, Math.min(ASSUMED_SECONDS, budgetSeconds));
}

/** The first test that fits, with those that also get a turn and share its cluster. */
function nextGroup(waiting: readonly Test[], rotation: Rotation, secondsLeft: number): readonly Test[] {
  const fitting: Test[] = [];
  let planned = 0;
  for (const test of waiting) {
    const seconds = expectedSeconds(test, rotation);
    if (planned + seconds > secondsLeft) continue;
    planned += seconds;
    fitting.push(test);
  }
  const cluster = sharedClusterOf(fitting[0]);
  if (cluster === undefined) return fitting.slice(0, 1);
  return rotation.tests.filter((test) => fitting.includes(test) && sharedClusterOf(test) === cluster);
}

/** `run` resolves to the seconds that it took, or to undefined if it was stopped. Returns the tests that still wait. */
export async function rotate(
  rotation: Rotation,
  run: (group: readonly Test[]) => Promise<number | undefined>,
): Promise<readonly Test[]> {
  let waiting = inTurn(rotation);
  let secondsLeft = rotation.budgetSeconds;
  for (;;) {
    const group = nextGroup(waiting, rotation, secondsLeft);
    const seconds = group.length === 0 ? undefined : await run(group);
    if (seconds === undefined) return waiting;
    secondsLeft -= seconds;
    waiting = waiting.filter((test) => !group.includes(test));
  }
}

export function renderWaiting(waiting: readonly Test[], rotation: Rotation): string {
  if (waiting.length === 0) return 'No test waits for its turn.';
  const minutesOf = (test: Test): number => Math.ceil(expectedSeconds(test, rotation) / 60);
  const tooLong = waiting.filter((test) => expectedSeconds(test, rotation) > rotation.budgetSeconds);
  return [
    `${waiting.length} of ${rotation.tests.length} tests wait for their turn. The first is ${waiting[0]?.name}.`,
    ...(tooLong.length === 0 ? [] : [`These never fit into ${rotation.budgetSeconds / 60} min. Run them by name:`]),
    ...tooLong.map((test) => `  make test-all ONLY=${test.name}  # ${minutesOf(test)} min`),
  ].join('\n');
}
