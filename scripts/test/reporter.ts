// What vitest prints in `make test`: failures at once, with their reason; slow tests a line each, as progress.
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { stripVTControlCharacters } from 'node:util';
import type { SerializedError, TestError, UserConsoleLog } from 'vitest';
import type { Reporter, TestCase, TestModule, TestSuite } from 'vitest/node';
import { formatTime, LOGS, Recorder } from './results.ts';

const MAX_REASON_LINES = 40;
/** Tests that take this long, in milliseconds, are worth a line of progress. */
const SLOW_MS = 1_000;
const SLOWEST_FILES = 10;

/** Stages run side by side, and each finds its own results by this name. */
const STAGE = process.env.QUORATE_TEST_STAGE;

type Failure = SerializedError | TestError;

export default class LiveReporter implements Reporter {
  readonly #recorder = new Recorder();

  onInit(): void {
    // Workers count only once they have ended.
    process.once('exit', printCpuTime);
  }

  onTestCaseResult(test: TestCase): void {
    const { state, errors = [] } = test.result();
    if (state === 'pending') return;
    const durationMs = test.diagnostic()?.duration ?? 0;
    this.#record(test.module, test.fullName, state, durationMs, errors);
  }

  /** Errors of beforeAll and afterAll belong to no test. */
  onTestSuiteResult(suite: TestSuite): void {
    if (suite.errors().length > 0)
      this.#record(suite.module, `${suite.fullName} (set-up)`, 'failed', 0, suite.errors());
  }

  /** A file that fails before its first test has no failed test. */
  onTestModuleEnd(module: TestModule): void {
    const errors = module.errors();
    if (errors.length > 0) this.#record(module, 'the file itself', 'failed', 0, errors);
  }

  onTestRunEnd(modules: readonly TestModule[], unhandled: readonly SerializedError[]): void {
    if (modules.length > SLOWEST_FILES) reportFileTimes(modules);
    for (const error of unhandled) {
      this.#recorder.add({
        suite: STAGE ?? 'vitest',
        name: 'unhandled error',
        state: 'failed',
        durationMs: 0,
        reason: reasonOf([error]),
      });
      console.log(`✗ unhandled error\n${reasonOf([error])}`);
    }
  }

  onUserConsoleLog(log: UserConsoleLog): void {
    process.stdout.write(log.content);
  }

  #record(
    module: TestModule,
    name: string,
    state: 'passed' | 'failed' | 'skipped',
    durationMs: number,
    errors: readonly Failure[],
  ) {
    const file = relative(process.cwd(), module.moduleId);
    const reason = reasonOf(errors);
    this.#recorder.add({
      suite: STAGE ?? module.project.name,
      name: `${file}: ${name}`,
      state,
      durationMs,
      ...(reason === '' ? {} : { reason }),
    });
    if (state === 'failed') console.log(`✗ ${file}: ${name}\n${reason}`);
    else if (durationMs >= SLOW_MS) console.log(`✓ ${name}  ${formatTime(durationMs)}`);
  }
}

/** The time of a file includes loading the modules that no earlier file has loaded. */
function reportFileTimes(modules: readonly TestModule[]): void {
  const timeOf = (module: TestModule): number => module.diagnostic().collectDuration + module.diagnostic().duration;
  const lines = modules
    .toSorted((a, b) => timeOf(b) - timeOf(a))
    .map((module) => `${formatTime(timeOf(module)).padStart(10)}  ${relative(process.cwd(), module.moduleId)}`);
  const path = join(LOGS, `${STAGE ?? 'vitest'}-files.txt`);
  writeFileSync(path, `${lines.join('\n')}\n`);
  console.log(`slowest files (all are in ${path}):\n${lines.slice(0, SLOWEST_FILES).join('\n')}`);
}

/** User and system time of vitest, its workers and the programs that they waited for. Only Linux tells. */
function printCpuTime(): void {
  const path = '/proc/self/stat';
  if (!existsSync(path)) return;
  // proc_pid_stat(5): utime, stime, cutime and cstime, in hundredths of a second.
  const times = readFileSync(path, 'utf8')
    .replace(/^.*\) /, '')
    .split(' ')
    .slice(11, 15);
  const seconds = times.reduce((sum, ticks) => sum + Number(ticks), 0) / 100;
  console.log(`${STAGE ?? 'vitest'}: ${seconds.toFixed(1)} s of CPU time`);
}

/** Message, difference and place of each error, indented. */
function reasonOf(errors: readonly Failure[]): string {
  const lines = errors.flatMap((error) => {
    const places = (error.stacks ?? [])
      .slice(0, 3)
      .map(({ file, line }) => `at ${relative(process.cwd(), file)}:${line}`);
    const text = [error.message, 'diff' in error ? error.diff : undefined]
      .filter((part) => part !== undefined)
      .join('\n');
    return [...stripVTControlCharacters(text).split('\n').slice(0, MAX_REASON_LINES), ...places];
  });
  return lines.map((line) => `    ${line}`).join('\n');
}
