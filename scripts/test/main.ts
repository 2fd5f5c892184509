// Runs tests, and ends with one line over all of them. A failure does not stop later tests.
// node scripts/run-ts.mjs scripts/test/main.ts FIXTURE... | --full | --all | --status | --proof | --list
// The variable ONLY chooses among the tests.
import { writeFileSync } from 'node:fs';
import { cpus, loadavg } from 'node:os';
import { clusterFile } from '../../test/support/clusters.ts';
import { renderTestedPage, TESTED_PATH } from '../docs/tested.ts';
import { FIXTURE_NAMES, FIXTURES } from './fixtures.ts';
import { renderProof, unproven, whyUncommitted } from './proof.ts';
import { RECORD_PATH, readRecord, writeRecord } from './record.ts';
import { choose, namesIn, type Runner, runTests } from './recorded.ts';
import { forgetResults, formatTime, Recorder, readResults } from './results.ts';
import { parseBudget, renderWaiting, rotate } from './rotation.ts';
import { readSources } from './sources.ts';
import { pullArtifacts, run, stop, stoppedBy, vitest } from './stages.ts';
import { renderStatus } from './status.ts';
import { chooseSteps, keysOf } from './steps.ts';
import { allTests, isNightly, PROOF, PULLS, type Test, targetOf } from './suites.ts';
import { coalesceTimers } from './timer-slack.ts';
import { UNRECORDED } from './unrecorded.ts';
import { STEP_VARIABLES, UNUSUAL_VARIABLES } from './variables.ts';

const UNUSUAL = UNUSUAL_VARIABLES.filter((name) => process.env[name]);
const CHOOSING = STEP_VARIABLES.filter((name) => process.env[name]);
const ONLY = (process.env.ONLY ?? '').split(/[\s,]+/).filter(Boolean);
const TESTS = allTests('.');

const pulled = new Set<string>();
let hasRecorded = false;

const runner: Runner = {
  run: ({ name, fixture, path }, handsOver) => {
    const args = ['--project', fixture, path, ...(FIXTURES[fixture].bails ? ['--bail=1'] : [])];
    return vitest(name, args, handsOver ? { QUORATE_TEST_HAND_OVER: '1' } : {});
  },
  isStopped: () => stoppedBy() !== undefined,
  resultsOf: ({ name }) => readResults().filter(({ suite }) => suite === name),
  choosesSteps: CHOOSING.length > 0,
  keepsClusters: process.env.QUORATE_TEST_KEEP !== undefined,
  removeCluster: async (name) => {
    if (runner.keepsClusters || stoppedBy()) return;
    await run(['sh', '-c', './quorate down --yes -f "$0" > /dev/null', clusterFile(name)]);
  },
  save: ({ tests }) => {
    if (UNUSUAL.length > 0) return;
    const existing = Object.entries(tests).filter(([name]) => TESTS.some((test) => keysOf(test.name).includes(name)));
    writeRecord('.', { tests: Object.fromEntries(existing) });
    writeFileSync(TESTED_PATH, renderTestedPage(TESTS, readRecord('.')));
    hasRecorded = true;
  },
};

async function pullFor(tests: readonly Test[]): Promise<void> {
  for (const { name, fixture } of tests) {
    const { pulls = [], cluster = 'e2e' } = FIXTURES[fixture];
    for (const args of [...pulls, ...(PULLS[name] ?? [])]) {
      const key = `${cluster} ${args}`;
      if (!pulled.has(key) && (await pullArtifacts(cluster, args))) pulled.add(key);
    }
  }
}

async function runRecorded(tests: readonly Test[]): Promise<void> {
  await pullFor(tests);
  if (tests.length === 0) console.log('No test is left to run.');
  if (UNUSUAL.length > 0) console.log(`${UNUSUAL.join(' and ')} is set, so no result is recorded.`);
  coalesceTimers();
  await runTests('.', tests, runner);
}

/** Throws if one is missing. */
const proofTests = (): readonly Test[] => choose('.', TESTS, PROOF);

/** Returns whether the record proves this checkout. */
function printProof(): boolean {
  const [tests, record, sources] = [proofTests(), readRecord('.'), readSources('.')];
  console.log(`\n${renderProof(tests, record, sources)}`);
  return unproven(tests, record, sources).length === 0;
}

function requireProvable(): void {
  const variables = [...UNUSUAL, ...CHOOSING, ...(runner.keepsClusters ? ['QUORATE_TEST_KEEP'] : [])].join(' ');
  if (variables !== '') throw new Error(`a run with ${variables} proves no release. Run: unset ${variables}`);
  const reason = whyUncommitted(readSources('.'));
  if (reason !== undefined) throw new Error(`the run would prove no commit, because ${reason}. See: git status`);
}

/** Resolves to false if the whole proof was wanted, and is not there. */
async function runFull(words: readonly string[]): Promise<boolean> {
  const isWhole = words.every((word) => word === 'all');
  if (isWhole) requireProvable();
  const all = proofTests();
  const tests = words.length === 0 ? unproven(all, readRecord('.'), readSources('.')) : choose('.', all, words);
  if (isWhole && tests.length < all.length)
    console.log('Tests that have passed with these sources are left out. To repeat them: make test-full ONLY=all');
  await runRecorded(tests);
  const pulls = readResults().filter(({ suite }) => suite === 'artifacts');
  const pullMs = pulls.reduce((sum, { durationMs }) => sum + durationMs, 0);
  console.log(`\nDownloads and builds before the tests: ${formatTime(pullMs)}`);
  return printProof() || !isWhole;
}

async function runFixtures(names: readonly string[]): Promise<void> {
  const known = [...new Set([...Object.keys(UNRECORDED), ...FIXTURE_NAMES])];
  const unknown = names.length === 0 ? 'none' : names.find((name) => !known.includes(name));
  if (unknown !== undefined) throw new Error(`unknown fixture: ${unknown}. There are: ${known.join(', ')}`);
  for (const name of names) await (UNRECORDED[name]?.() ?? runRecorded(chooseOf(name)));
}

/** `life` stands for life/life, or for the tests that have the chosen steps. */
function chooseOf(wanted: string): readonly Test[] {
  if (wanted === 'life') return choose('.', TESTS, [...(chooseSteps(process.env)?.keys() ?? ['life/life'])]);
  const tests = TESTS.filter(({ fixture }) => fixture === wanted);
  return choose('.', tests, ONLY);
}

async function runAll(words: readonly string[]): Promise<void> {
  const budgetSeconds = parseBudget(process.env.MINUTES);
  const isNamed = namesIn(words).length > 0;
  const candidates = TESTS.filter((test) => (isNamed ? isNightly(test) : targetOf(test) === 'test-all'));
  const tests = choose('.', candidates, words);
  if (isNamed && !Number.isFinite(budgetSeconds)) return runRecorded(tests);
  const rotation = { tests, budgetSeconds, record: readRecord('.'), dateOf: readSources('.').dateOf };
  const waiting = await rotate(rotation, async (group) => {
    const startMs = Date.now();
    await runRecorded(group);
    return stoppedBy() ? undefined : (Date.now() - startMs) / 1000;
  });
  console.log(`\n${renderWaiting(waiting, rotation)}`);
}

function printCommitCommand(): void {
  const paths = `${RECORD_PATH} ${TESTED_PATH}`;
  console.log(`\nTo commit the results:\n  git commit -m 'Record the tests of ${readSources('.').commit}' ${paths}`);
}

async function main([mode = '', ...words]: readonly string[]): Promise<number> {
  if (mode === '--proof') return printProof() ? 0 : 1;
  if (mode === '--list') {
    console.log(...TESTS.filter(isNightly).map(({ name }) => name));
    return 0;
  }
  if (mode === '--status') {
    console.log(renderStatus(TESTS, readRecord('.'), readSources('.')));
    printProof();
    return 0;
  }
  if (process.env.MINUTES && mode !== '--all')
    throw new Error(`MINUTES limits only the rotation. Run: make test-all MINUTES=${process.env.MINUTES}`);
  forgetResults();
  const start = Date.now();
  let isComplete = true;
  if (mode === '--full') isComplete = await runFull(ONLY);
  else if (mode === '--all') await runAll(ONLY);
  else await runFixtures([mode, ...words].filter(Boolean));

  const failures = readResults().filter(({ state }) => state === 'failed');
  if (failures.length > 0) console.log('\nfailed:');
  for (const { suite, name, reason } of failures) console.log(`  ${suite}: ${name}${reason ? `\n${reason}` : ''}`);
  if (hasRecorded) printCommitCommand();
  const load = loadavg().map((value) => value.toFixed(1));
  console.log(`\n${formatTime(Date.now() - start)} on ${cpus().length} cores, load ${load.join(' ')}`);
  if (stoppedBy()) console.log(`stopped by ${stoppedBy()}; later tests did not run`);
  console.log(new Recorder().summary());
  return stoppedBy() || failures.length > 0 || !isComplete ? 1 : 0;
}

for (const signal of ['SIGINT', 'SIGTERM'] as const) process.on(signal, () => stop(signal));
process.exit(
  await main(process.argv.slice(2)).catch((error: Error) => {
    console.error(`error: ${error.message}`);
    return 2;
  }),
);
