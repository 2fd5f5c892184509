// The results of a test run, on the disk after every test: a run that is cut off still tells what passed and why the
// rest failed.
import { appendFileSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';

/** One test, or a check that counts as one (types, lint). */
export interface TestResult {
  readonly suite: string;
  readonly name: string;
  readonly state: 'passed' | 'failed' | 'skipped';
  readonly durationMs: number;
  /** Of a failed test: what it said and where. */
  readonly reason?: string;
}

/** Where results and logs of a run are stored. */
export const LOGS = resolve(process.env.QUORATE_TEST_LOGS ?? join('coverage', 'logs'));

const RESULTS = join(LOGS, 'results.jsonl');
const SUMMARY = join(LOGS, 'summary.txt');

/** Removes the results of the run before. */
export function forgetResults(): void {
  mkdirSync(LOGS, { recursive: true });
  rmSync(RESULTS, { force: true });
  rmSync(SUMMARY, { force: true });
}

/** All results so far, those of other processes included. */
export function readResults(): readonly TestResult[] {
  try {
    const lines = readFileSync(RESULTS, 'utf8').split('\n');
    return lines.filter((line) => line !== '').map((line) => JSON.parse(line) as TestResult);
  } catch {
    return [];
  }
}

/** Adds results to those on the disk, and writes the count anew when it is given. */
export class Recorder {
  readonly #counts: Record<TestResult['state'], number> = { passed: 0, failed: 0, skipped: 0 };

  constructor() {
    for (const { state } of readResults()) this.#counts[state] += 1;
  }

  add(result: TestResult): void {
    this.#counts[result.state] += 1;
    appendFileSync(RESULTS, `${JSON.stringify(result)}\n`);
    writeFileSync(SUMMARY, `${this.summary()}\n`);
  }

  /** `12 passed, 0 failed`, the line that a run ends with. */
  summary(): string {
    const { passed, failed, skipped } = this.#counts;
    return `${passed} passed, ${failed} failed${skipped > 0 ? `, ${skipped} skipped` : ''}`;
  }
}

/** `1.2 s`, `3 min 20 s`. */
export function formatTime(durationMs: number): string {
  const seconds = durationMs / 1000;
  if (seconds < 100) return `${seconds.toFixed(1)} s`;
  const whole = Math.round(seconds);
  return `${Math.floor(whole / 60)} min ${whole % 60} s`;
}
