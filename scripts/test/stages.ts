// Runs programs and vitest projects, and counts each in the results of this run.
import { type ChildProcess, spawn } from 'node:child_process';
import { join } from 'node:path';
import { type ClusterName, clusterFile } from '../../test/support/clusters.ts';
import { formatTime, Recorder, readResults, type TestResult } from './results.ts';

const children = new Set<ChildProcess>();
let signalled: NodeJS.Signals | undefined;

export const stoppedBy = (): NodeJS.Signals | undefined => signalled;

/** Ends what runs. Later stages do not start. */
export function stop(signal: NodeJS.Signals): void {
  signalled = signal;
  for (const child of children) child.kill(signal);
}

/** Runs a program, those of node_modules first; resolves to its exit code. */
export function run([program = '', ...args]: readonly string[], more: NodeJS.ProcessEnv = {}): Promise<number> {
  return new Promise((resolve, reject) => {
    // A test may run make itself, which must not inherit this run's choice.
    const choice = { ONLY: undefined, MINUTES: undefined, MAKEFLAGS: '--no-print-directory' };
    const env = { ...process.env, ...choice, ...more, PATH: `${join('node_modules', '.bin')}:${process.env.PATH}` };
    const child = spawn(program, args, { env, stdio: ['ignore', 'inherit', 'inherit'] });
    children.add(child);
    child.once('error', reject);
    child.once('exit', (code) => {
      children.delete(child);
      resolve(code ?? 1);
    });
  });
}

/** A command that counts as one test. Resolves to whether it passed. */
export async function command(suite: string, name: string, argv: readonly string[]): Promise<boolean> {
  if (signalled) return false;
  const start = Date.now();
  const code = await run(argv);
  const durationMs = Date.now() - start;
  const result = { suite, name, durationMs };
  if (code === 0) new Recorder().add({ ...result, state: 'passed' });
  else new Recorder().add({ ...result, state: 'failed', reason: `    ${argv.join(' ')} exited with ${code}` });
  console.log(`${code === 0 ? '✓' : '✗'} ${name}  ${formatTime(durationMs)}`);
  return code === 0;
}

/** Fills the artifact cache for a test cluster. `args` are those of `quorate artifacts pull`. */
export function pullArtifacts(cluster: ClusterName, args = ''): Promise<boolean> {
  const argv = ['artifacts', 'pull', ...args.split(' ').filter(Boolean)];
  return command('artifacts', argv.join(' '), ['./quorate', ...argv, '-f', clusterFile(cluster), '-o', 'plain']);
}

/** Runs vitest, whose reporter counts the results under `title`. Undefined if it was stopped. */
export async function vitest(
  title: string,
  args: readonly string[],
  env: NodeJS.ProcessEnv = {},
): Promise<TestResult['state'] | undefined> {
  if (signalled) return undefined;
  const start = Date.now();
  console.log(`\n== ${title}`);
  const argv = ['vitest', 'run', '--reporter=scripts/test/reporter.ts', ...args];
  const code = await run(argv, { ...env, QUORATE_TEST_STAGE: title });
  const durationMs = Date.now() - start;
  if (signalled) {
    const reason = `    interrupted by ${signalled}`;
    new Recorder().add({ suite: title, name: 'the run as a whole', state: 'failed', durationMs, reason });
    return undefined;
  }
  const states = readResults().flatMap(({ suite, state }) => (suite === title ? [state] : []));
  if (states.length === 0 || (code !== 0 && !states.includes('failed'))) {
    const reason = `    vitest exited with ${code} after ${states.length} tests; the output above says why`;
    new Recorder().add({ suite: title, name: 'the run as a whole', state: 'failed', durationMs, reason });
    states.push('failed');
  }
  const passed = states.filter((state) => state === 'passed').length;
  console.log(`== ${title}: ${passed} of ${states.length} passed in ${formatTime(durationMs)}`);
  if (states.includes('failed')) return 'failed';
  return passed > 0 ? 'passed' : 'skipped';
}
