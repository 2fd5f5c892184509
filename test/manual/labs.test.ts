// Every exercise is open when it starts, and solved after the commands of its own solution. QUORATE_TEST_LAB=verify-ha
// runs only that one.
import { afterAll, afterEach, describe, expect, it } from 'vitest';
import { lastLine, shellQuote } from '../../src/core/text.ts';
import type { SolutionStep } from '../../src/lab/exercise.ts';
import { EXERCISES } from '../../src/lab/exercises/index.ts';
import type { CheckedGoal } from '../../src/lab/goals.ts';
import { traces } from '../support/checks/host-state.ts';
import { mustRun, quorate } from '../support/cli.ts';
import { until } from '../support/wait.ts';

interface Check {
  readonly solved: boolean;
  readonly goals: readonly CheckedGoal[];
}

async function check(name: string): Promise<Check> {
  const { stdout, stderr, exitCode } = await quorate(['lab', 'check', name, '-o', 'json']);
  const found = JSON.parse(stdout) as Check;
  if (found.goals === undefined) throw new Error(`${stdout}\n${stderr}`);
  expect(exitCode).toBe(found.solved ? 0 : 7);
  return found;
}

/** As a reader would type it: machine after machine, with the variables that earlier steps gave. */
async function solve(name: string): Promise<void> {
  const { stdout } = await mustRun(['lab', 'solution', name, '-o', 'json']);
  const { cluster, steps } = JSON.parse(stdout) as { cluster: string; steps: readonly SolutionStep[] };
  let variables = '';
  for (const { on, run, gives } of steps) {
    for (const machine of on) {
      const shell = ['bash', '-lc', `set -e\n${variables}${run}`];
      const said = await mustRun(['machine', 'exec', '--cluster', cluster, machine, '--', ...shell]);
      if (gives !== undefined) variables += `${gives}=${shellQuote(lastLine(said.stdout))}\n`;
    }
  }
}

const stop = (name: string) => quorate(['lab', 'stop', name]);
const one = process.env.QUORATE_TEST_LAB;
const chosen = EXERCISES.filter(({ name }) => one === undefined || name === one);
let running = '';
afterEach(() => stop(running));
afterAll(async () => {
  for (const { name } of chosen) expect(await traces(`lab-${name}`)).toEqual([]);
});

describe('lab', () => {
  it.each(chosen.map(({ name }) => name))('%s is solved by its solution, and not before', async (name) => {
    running = name;
    await stop(name);
    const { stdout } = await mustRun(['lab', 'start', name]);
    expect(stdout).toContain('quorate lab check');
    const before = await check(name);
    expect(before.solved, JSON.stringify(before.goals)).toBe(false);
    await solve(name);
    // Members catch up, and nodes report, in their own time.
    const after = await until('all goals are reached', async () => {
      const found = await check(name);
      if (!found.solved) throw new Error(JSON.stringify(found.goals.filter(({ state }) => state !== 'ok')));
      return found;
    });
    expect(after.goals.map(({ state }) => state)).toEqual(after.goals.map(() => 'ok'));
  });
});
