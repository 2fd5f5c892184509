// What `quorate diagnose` says, and its way out typed as it stands.

import { rm } from 'node:fs/promises';
import { execa } from 'execa';
import { expect } from 'vitest';
import type { HealthReport } from '../../../src/cli/commands/health.ts';
import type { PublishedSituation } from '../../../src/cluster/findings/views.ts';
import { hostLockPath, lockedMachines } from '../../../src/cluster/observe/run.ts';
import type { Diagnosis } from '../../../src/diagnosis/diagnose.ts';
import { OPERATOR_LOCK_PATH } from '../../../src/node/paths.ts';
import { loadSpec } from '../../../src/spec/load.ts';
import { CLUSTER_FILE, mustOnMachine, mustRun, quorate, start } from '../cli.ts';
import { kubectl } from '../kubectl.ts';
import { until } from '../wait.ts';

const parse = <T>(text: string) => JSON.parse(text) as T;

/** The situation of this kind, as soon as `diagnose` sees it. */
export function untilSituation(id: string, about = ''): Promise<PublishedSituation> {
  return until(`diagnose names ${id} ${about}`, async () => {
    const { stdout, exitCode } = await quorate(['diagnose', '-o', 'json', '-f', CLUSTER_FILE]);
    const situation = parse<Diagnosis>(stdout).situations.find(
      (candidate) => candidate.id === id && `${candidate.title} ${candidate.found.join(' ')}`.includes(about),
    );
    if (situation !== undefined) expect(exitCode).toBe(6);
    return situation;
  });
}

/** The detail of a condition that does not hold, as soon as `health` says so. */
export function untilFailing(id: string): Promise<string> {
  return until(`health says that ${id} does not hold`, async () => {
    const { stdout } = await quorate(['health', '-o', 'json', '-f', CLUSTER_FILE]);
    return parse<HealthReport>(stdout).conditions.find((one) => one.id === id && one.state === 'failed')?.detail;
  });
}

/** As the operator's shell splits a line. */
async function wordsOf(line: string): Promise<readonly string[]> {
  const { stdout } = await execa('sh', ['-c', `printf '%s\\0' ${line}`]);
  return stdout.split('\0').slice(0, -1);
}

/** Runs the command of a situation word by word; where it asks, it is agreed to. */
export async function takeWayOut({ command, kind }: Pick<PublishedSituation, 'command' | 'kind'>): Promise<void> {
  expect(kind).toBe('repair');
  for (const part of command.split(/ && (?=quorate )/)) {
    const [program, ...words] = await wordsOf(part);
    expect(program).toBe('quorate');
    const asksNothing = words[0] === 'kubectl' || ['exec', 'heal', 'uncordon'].includes(words[1] ?? '');
    await mustRun(['-f', CLUSTER_FILE, ...words, ...(asksNothing ? [] : ['--yes'])]);
  }
}

/** Kills a command on the shared cluster once `reached` has resolved. Fails if the command has ended by then. */
export async function killWhen(
  args: readonly string[],
  reached: (run: ReturnType<typeof start>) => Promise<unknown>,
): Promise<void> {
  const run = start([...args, '-o', 'plain', '-f', CLUSTER_FILE]);
  await Promise.race([run, reached(run)]).finally(() => run.kill('SIGKILL'));
  const { signal, stderr } = await run;
  expect(signal, stderr).toBe('SIGKILL');
}

/** Kills it once it has printed such a line. */
export function killAt(isReached: (line: string) => boolean, args: readonly string[]): Promise<void> {
  return killWhen(args, async (run) => {
    for await (const line of run.iterable({ from: 'stderr' })) if (isReached(line)) run.kill('SIGKILL');
  });
}

/** Kills it once that phase has ended. */
export const killAfter = (phase: string, args: readonly string[]): Promise<void> =>
  killAt((line) => line.startsWith(`${phase}: ok`), args);

/** Removes the locks of a killed command, as a reboot of the machines and of this host does. */
export async function removeLocks(): Promise<void> {
  const { spec } = await loadSpec(CLUSTER_FILE);
  await rm(hostLockPath(spec), { force: true });
  for (const { name } of lockedMachines(spec)) await mustOnMachine(name, `rm -rf ${OPERATOR_LOCK_PATH}*`);
}

/** A client that has seen this revision must be told to list again, and must not wait for events in vain. */
export async function expectMustListAgain(revision: string): Promise<void> {
  const path = `/api/v1/namespaces/default/configmaps?watch=1&resourceVersion=${revision}&timeoutSeconds=10`;
  expect(JSON.parse(await kubectl(['get', '--raw', path]))).toMatchObject({ type: 'ERROR', object: { code: 410 } });
}
