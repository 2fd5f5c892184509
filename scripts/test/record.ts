// test/results.json: the latest result of each test and step. It is committed, so it outlasts an edit and a host.
import { existsSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

export const RECORD_PATH = 'test/results.json';
/** The test ran outside a clone, or a rebase has replaced its commit and no other has the same sources. */
export const UNKNOWN_COMMIT = 'unknown';

export interface Entry {
  /** `skipped`: nothing in the file could run on that host. */
  readonly outcome: 'passed' | 'failed' | 'skipped';
  readonly commit: string;
  readonly seconds: number;
  /** A digest of the covered files as they were tested. Unlike the commit, it survives a rebase. */
  readonly sources: string;
  /** When it ended. Without it, the date of the commit counts. */
  readonly date?: string;
  /** A digest of all sources. Only a run on a clean checkout and a new cluster has it, and counts for a release. */
  readonly tree?: string;
  /** Present if it follows a failure with the same `tree`. */
  readonly attempt?: number;
  /** The test has no verdict of its own: a signal or a crash ended the run. The outcome is then `failed`. */
  readonly interrupted?: true;
  /** How many cases did not run, if any. */
  readonly skipped?: number;
}

export interface TestRecord {
  readonly tests: Readonly<Record<string, Entry>>;
}

export function readRecord(root: string): TestRecord {
  const path = join(root, RECORD_PATH);
  if (!existsSync(path)) return { tests: {} };
  try {
    return JSON.parse(readFileSync(path, 'utf8')) as TestRecord;
  } catch (cause) {
    throw new Error(`${RECORD_PATH} is not valid JSON. To discard the edit: git checkout HEAD -- ${RECORD_PATH}`, {
      cause,
    });
  }
}

/** One line for each test, so that git merges the results of two people. */
export function writeRecord(root: string, { tests }: TestRecord): void {
  const fields = (entry: Entry) => Object.entries(entry).map(([key, value]) => `"${key}": ${JSON.stringify(value)}`);
  const lines = Object.entries(tests).map(([name, entry]) => `    "${name}": { ${fields(entry).join(', ')} }`);
  const path = join(root, RECORD_PATH);
  writeFileSync(`${path}.new`, `{\n  "tests": {\n${lines.sort().join(',\n')}\n  }\n}\n`);
  renameSync(`${path}.new`, path);
}
