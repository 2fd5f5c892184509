// Drills started by the page run in a process of their own, so they heal the cluster even if the dashboard is closed.

import { listRuns } from '../../change/records/runs.ts';
import { ERRORS, type ErrorCode } from '../../core/error-codes.ts';
import { QuorateError } from '../../core/errors.ts';
import { type DetachedProcess, startDetached } from '../../core/processes/detached.ts';
import { scaled } from '../../core/time/time-factor.ts';
import { sleep } from '../../core/time/wait.ts';
import { showScenario } from '../../drills/catalogue.ts';
import type { ClusterSpec } from '../../spec/types.ts';

/** A drill that cannot start fails within this time. */
const BEGIN_MS = 15_000;
const PAUSE_MS = 200;

/** Allows one drill at a time. */
export function drillStarter(current: () => ClusterSpec, argv: DrillCommand): (scenario: string) => Promise<void> {
  let running: DetachedProcess | undefined;
  return async (scenario) => {
    const spec = current();
    refuseUnfit(spec, scenario);
    if (running !== undefined || (await newestRunning(spec)) !== undefined)
      throw new QuorateError('LOCKED', `cluster ${spec.name} is locked: another command is in progress`);
    const started = await startDetached(argv(scenario));
    running = started;
    const failure = started.ended.then(({ exitCode, stdout }) => {
      running = undefined;
      return errorIn(stdout, exitCode);
    });
    const begun = waitForRun(spec);
    const error = await Promise.race([failure, begun]);
    if (error !== undefined) throw error;
  };
}

/** The command line that runs a scenario without asking. */
export type DrillCommand = (scenario: string) => readonly string[];

/** Drills beyond the tolerance can be started only on the command line. */
function refuseUnfit(spec: ClusterSpec, name: string): void {
  const { radius, skipped } = showScenario(spec, name);
  if (skipped !== undefined) throw new QuorateError('DRILL_IMPOSSIBLE', `${name}: ${skipped}`);
  if (radius.beyond !== undefined) throw new QuorateError('DRILL_BEYOND_TOLERANCE', `${name}: ${radius.beyond}`);
}

async function newestRunning({ name }: ClusterSpec) {
  const runs = await listRuns({ cluster: name, limit: 3 });
  return runs.find(({ outcome }) => outcome === 'running');
}

async function waitForRun(spec: ClusterSpec): Promise<undefined> {
  const end = Date.now() + scaled(BEGIN_MS);
  while (Date.now() < end && (await newestRunning(spec)) === undefined)
    await sleep(PAUSE_MS, { signal: new AbortController().signal });
}

/** The error that `-o json` printed. A failed drill is not an error. */
function errorIn(stdout: string, exitCode: number): QuorateError | undefined {
  if (exitCode === 0) return undefined;
  try {
    const { error } = JSON.parse(stdout) as { error?: { code: string; message: string; hint: string } };
    if (error === undefined) return undefined;
    const code = error.code in ERRORS ? (error.code as ErrorCode) : 'COMMAND_FAILED';
    return new QuorateError(code, error.message, { hint: error.hint });
  } catch {
    return new QuorateError('COMMAND_FAILED', `the drill exited with code ${exitCode} before it began`);
  }
}
