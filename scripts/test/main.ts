// Runs tests, and ends with one line over all of them. A failure does not stop later tests.
// [ONLY='WORD...'] node scripts/run-ts.mjs scripts/test/main.ts SUITE... | --full | --all | --status
import { writeFileSync } from 'node:fs';
import { cpus, loadavg } from 'node:os';
import { clusterFile } from '../../test/support/clusters.ts';
import { renderTestedPages } from '../docs/tested-summary.ts';
import { readRecord, writeRecord } from './record.ts';
import { choose, type Runner, remaining, runTests } from './regression.ts';
import { forgetResults, formatTime, Recorder, readResults } from './results.ts';
import { readSources } from './sources.ts';
import { pullArtifacts, run, stop, stoppedBy, vitest } from './stages.ts';
import { renderParts, renderStatus } from './status.ts';
import { chooseSteps } from './steps.ts';
import { allTests, SUITES, type Test, targetOf, testsOf } from './suites.ts';
import { coalesceTimers } from './timer-slack.ts';
import { UNRECORDED } from './unrecorded.ts';

/** With these, a result says nothing about this checkout or about the whole file. */
const UNUSUAL = [
  'QUORATE_TEST_LAUNCHER',
  'QUORATE_TEST_LAB',
  'QUORATE_TEST_SMALL',
  'QUORATE_TEST_STEPS',
  'FOCUS',
  'FROM',
  'STEPS',
  'CASES',
].filter((name) => process.env[name]);

const ONLY = (process.env.ONLY ?? '').split(/[\s,]+/).filter(Boolean);
const TESTS = allTests('.');

const runner: Runner = {
  run: ({ name, suite, path }, handsOver) => {
    const args = ['--project', suite, path, ...(SUITES[suite]?.bails ? ['--bail=1'] : [])];
    return vitest(name, args, handsOver ? { QUORATE_TEST_HAND_OVER: '1' } : {});
  },
  removeCluster: async (name) => {
    if (process.env.QUORATE_TEST_KEEP !== undefined || stoppedBy()) return;
    await run(['sh', '-c', './quorate down --yes -f "$0" > /dev/null', clusterFile(name)]);
  },
  save: ({ next, tests }) => {
    if (UNUSUAL.length > 0) return;
    const existing = Object.entries(tests).filter(([name]) => TESTS.some((test) => test.name === name));
    writeRecord('.', { next, tests: Object.fromEntries(existing) });
    for (const [path, text] of Object.entries(renderTestedPages(readRecord('.')))) writeFileSync(path, text);
  },
};

async function runRecorded(tests: readonly Test[], isResumable = false): Promise<void> {
  for (const suite of new Set(tests.map((test) => test.suite))) {
    const { pulls = [], cluster = 'e2e' } = SUITES[suite] ?? {};
    for (const args of pulls) await pullArtifacts(cluster, args);
  }
  if (tests.length === 0) console.log('No test is left to run.');
  if (UNUSUAL.length > 0) console.log(`${UNUSUAL.join(' and ')} is set, so no result is recorded.`);
  coalesceTimers();
  await runTests('.', tests, runner, isResumable);
}

/** Without words, it resumes an unfinished run. */
async function runFull(words: readonly string[]): Promise<void> {
  const full = TESTS.filter(({ part }) => part !== undefined);
  const isWhole = words.every((word) => word === 'all');
  const tests = isWhole ? (words.length === 0 ? remaining('.', full) : full) : choose('.', full, words);
  const earlier = isWhole ? full.slice(0, -tests.length) : [];
  if (earlier.length > 0) console.log(`Resuming at ${tests[0]?.name}. To start over: make test-full ONLY=all`);
  for (const { name } of choose('.', earlier, ['failed']))
    new Recorder().add({ suite: name, name: 'failed before the run was resumed', state: 'failed', durationMs: 0 });
  await runRecorded(tests, isWhole);
  if (stoppedBy() === undefined) console.log(`\n${renderParts(full, readRecord('.'))}`);
}

async function runSuites(suites: readonly string[]): Promise<void> {
  const known = [...Object.keys(UNRECORDED), ...Object.keys(SUITES)];
  const unknown = suites.length === 0 ? 'none' : suites.find((suite) => !known.includes(suite));
  if (unknown !== undefined) throw new Error(`unknown suite: ${unknown}. There are: ${known.join(', ')}`);
  for (const suite of suites) await (UNRECORDED[suite]?.() ?? runRecorded(chooseOf(suite)));
}

/** `life` stands for life/life, or for the tests that have the chosen steps. */
function chooseOf(suite: string): readonly Test[] {
  if (suite !== 'life' || ONLY.length > 0) return choose('.', testsOf('.', suite), ONLY);
  return choose('.', TESTS, [...(chooseSteps(process.env)?.keys() ?? ['life/life'])]);
}

function runAll(words: readonly string[]): Promise<void> {
  const tests = TESTS.filter((test) => targetOf(test) === 'test-all' || test.part !== undefined);
  return runRecorded(choose('.', tests, words.length === 0 ? ['outdated'] : words));
}

async function main([mode = '', ...words]: readonly string[]): Promise<number> {
  if (mode === '--status') {
    console.log(renderStatus(TESTS, readRecord('.'), readSources('.')));
    return 0;
  }
  forgetResults();
  const start = Date.now();
  if (mode === '--full') await runFull(ONLY);
  else if (mode === '--all') await runAll(ONLY);
  else await runSuites([mode, ...words].filter(Boolean));

  const failures = readResults().filter(({ state }) => state === 'failed');
  if (failures.length > 0) console.log('\nfailed:');
  for (const { suite, name, reason } of failures) console.log(`  ${suite}: ${name}${reason ? `\n${reason}` : ''}`);
  const load = loadavg().map((value) => value.toFixed(1));
  console.log(`\n${formatTime(Date.now() - start)} on ${cpus().length} cores, load ${load.join(' ')}`);
  if (stoppedBy()) console.log(`stopped by ${stoppedBy()}; the tests that had not run are not counted`);
  console.log(new Recorder().summary());
  return stoppedBy() || failures.length > 0 ? 1 : 0;
}

for (const signal of ['SIGINT', 'SIGTERM'] as const) process.on(signal, () => stop(signal));
process.exit(
  await main(process.argv.slice(2)).catch((error: Error) => {
    console.error(`error: ${error.message}`);
    return 2;
  }),
);
