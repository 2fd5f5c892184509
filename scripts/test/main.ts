// Runs suites of tests and ends with one line over all of them. A suite that fails does not stop the next one.
// node scripts/run-ts.mjs scripts/test/main.ts [--resume] SUITE...
import { spawn } from 'node:child_process';
import { cpus, loadavg } from 'node:os';
import { join } from 'node:path';
import { forgetResults, formatTime, Recorder, readResults } from './results.ts';
import { renderTable, resume, revisionOf, type SuiteResult, suiteResult } from './resume.ts';

/** Vitest projects that share a name with their suite need no entry (vitest.config.ts). */
const SUITES: Readonly<Record<string, () => Promise<void>>> = {
  check: async () => {
    await command('check', 'types', ['tsc', '--noEmit']);
    await command('check', 'types of the dashboard page', ['node', 'scripts/check-page-types.mjs']);
    await command('check', 'lint', ['biome', 'ci', '--error-on-warnings', '.']);
    await shellcheck();
    await vitest('unit');
    await vitest('unit-mocks');
  },
  main: async () => {
    // Beforehand, because it shows its progress here, and takes longer beside a running cluster.
    const pull = ['./quorate', 'artifacts', 'pull', '-o', 'plain', '-f', 'test/main/cluster.yaml'];
    await command('main', 'the components of a cluster', pull);
    await command('main', 'the image of the workload', [...pull, 'agnhost']);
    // Each step needs the one before it.
    await vitest('main', ['--bail=1']);
  },
  // Here, too.
  manual: () => vitest('manual', ['--bail=1']),
  vm: async () => {
    await command('vm', 'the components of a cluster', ['./quorate', 'artifacts', 'pull', '-o', 'plain']);
    await vitest('vm', ['--bail=1']);
  },
  recovery: () => {
    process.env.QUORATE_TEST_DATABASE_MIB ??= '1024';
    return vitest('recovery');
  },
};

let stopped: NodeJS.Signals | undefined;
let endChild: ((signal: NodeJS.Signals) => void) | undefined;

/** Runs a program, those of node_modules first; resolves to its exit code. */
function run([program = '', ...args]: readonly string[]): Promise<number> {
  return new Promise((resolve, reject) => {
    const env = { ...process.env, PATH: `${join('node_modules', '.bin')}:${process.env.PATH}` };
    const child = spawn(program, args, { env, stdio: ['ignore', 'inherit', 'inherit'] });
    endChild = (signal) => child.kill(signal);
    child.once('error', reject);
    child.once('exit', (code) => resolve(code ?? 1));
  });
}

/** A command that counts as one test. */
async function command(suite: string, name: string, argv: readonly string[]): Promise<void> {
  if (stopped) return;
  const start = Date.now();
  const code = await run(argv);
  const durationMs = Date.now() - start;
  const result = { suite, name, durationMs };
  if (code === 0) new Recorder().add({ ...result, state: 'passed' });
  else new Recorder().add({ ...result, state: 'failed', reason: `    ${argv.join(' ')} exited with ${code}` });
  console.log(`${code === 0 ? '✓' : '✗'} ${name}  ${formatTime(durationMs)}`);
}

/** Checks all shell scripts where shellcheck is installed. */
async function shellcheck(): Promise<void> {
  const name = 'shell scripts';
  const hasShellcheck = (await run(['sh', '-c', 'command -v shellcheck >/dev/null'])) === 0;
  if (hasShellcheck) return command('check', name, ['sh', '-c', "find src scripts -name '*.sh' -exec shellcheck {} +"]);
  new Recorder().add({ suite: 'check', name, durationMs: 0, state: 'skipped' });
  console.log(`- ${name}  skipped: shellcheck is not installed (make setup-tests)`);
}

/** A vitest project; its reporter records the results. */
async function vitest(project: string, options: readonly string[] = []): Promise<void> {
  if (stopped) return;
  const before = readResults().length;
  const start = Date.now();
  console.log(`\n== ${project}`);
  const code = await run(['vitest', 'run', '--project', project, '--reporter=scripts/test/reporter.ts', ...options]);
  const results = readResults().slice(before);
  const durationMs = Date.now() - start;
  if (results.length === 0 || (code !== 0 && results.every(({ state }) => state !== 'failed'))) {
    const reason = `    vitest exited with ${code} after ${results.length} tests; the output above says why`;
    new Recorder().add({ suite: project, name: 'the suite as a whole', state: 'failed', durationMs, reason });
  }
  const passed = results.filter(({ state }) => state === 'passed').length;
  console.log(`== ${project}: ${passed} of ${results.length} passed in ${formatTime(durationMs)}`);
}

async function runSuite(suite: string): Promise<SuiteResult> {
  const before = readResults().length;
  const start = Date.now();
  await (SUITES[suite] ?? (() => vitest(suite)))();
  return suiteResult(readResults().slice(before), Date.now() - start, stopped !== undefined);
}

for (const signal of ['SIGINT', 'SIGTERM'] as const) {
  process.on(signal, () => {
    stopped = signal;
    endChild?.(signal);
  });
}

const isResumed = process.argv[2] === '--resume';
const wanted = process.argv.slice(isResumed ? 3 : 2);
if (wanted.length === 0) {
  console.error(
    'usage: node scripts/run-ts.mjs scripts/test/main.ts [--resume] SUITE...   (the suites: docs/development/testing.md)',
  );
  process.exit(2);
}
forgetResults();
const start = Date.now();
const revision = isResumed ? revisionOf('.') : undefined;
const rows = isResumed ? await resume('.', wanted, runSuite) : [];
if (!isResumed) for (const suite of wanted) await runSuite(suite);

const failures = readResults().filter(({ state }) => state === 'failed');
if (failures.length > 0) console.log('\nfailed:');
for (const { suite, name, reason } of failures) console.log(`  ${suite}: ${name}${reason ? `\n${reason}` : ''}`);
if (isResumed) console.log(`\n${revision ?? 'not a git clone, so no result is kept'}\n${renderTable(rows)}`);
const load = loadavg().map((value) => value.toFixed(1));
console.log(`\n${formatTime(Date.now() - start)} on ${cpus().length} cores, load ${load.join(' ')}`);
if (stopped) console.log(`stopped by ${stopped}; the tests that had not run are not counted`);
console.log(new Recorder().summary());
process.exit(stopped || failures.length > 0 ? 1 : 0);
