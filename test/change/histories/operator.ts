// An operator who runs commands, and does what `quorate diagnose` says afterwards.

import { expect } from 'vitest';
import { splitCommandLine } from '../../../src/change/files/by-hand/translate.ts';
import type { PublishedSituation } from '../../../src/cluster/findings/views.ts';
import type { Diagnosis } from '../../../src/diagnosis/diagnose.ts';
import type { Writer } from '../../support/clients/creating-client.ts';
import { interrupt } from '../../support/faults/interrupt.ts';
import { losePermanently } from '../../support/faults/loss.ts';
import { DEADLINE_MS, until } from '../../support/wait.ts';
import type { Cluster } from './cluster.ts';
import type { OperationStep } from './plan.ts';

export const say = (text: string): void => void process.stdout.write(`    ${text}\n`);

export async function operate(cluster: Cluster, writer: Writer, step: OperationStep): Promise<void> {
  const { operation, machines, shape, killedAfter } = step;
  cluster.edit(shape);
  if (operation === 'restore') return restore(cluster, writer);
  if (operation === 'recover-quorum') return loseQuorum(cluster, writer, machines);
  const commands = {
    replace: ['machine', 'replace', ...machines],
    renew: ['certs', 'renew', '--machine', ...machines],
  };
  const words = operation === 'replace' || operation === 'renew' ? commands[operation] : ['up'];
  if (killedAfter === undefined) return void (await cluster.must(...words));
  const { signal, output } = await interrupt(cluster.argv(words), { steps: killedAfter });
  expect(signal, output.slice(-2_000)).toBe('SIGKILL');
}

/** Without writes in between, so that the backup has all that were acknowledged. */
async function restore(cluster: Cluster, writer: Writer): Promise<void> {
  await writer.pause();
  await cluster.must('backup', 'save');
  await cluster.must('restore', 'latest');
  writer.resume();
}

/** The survivor gets every write first: those that only the others have are lost with their disks. */
async function loseQuorum(cluster: Cluster, writer: Writer, lost: readonly string[]): Promise<void> {
  await writer.pause();
  for (const name of cluster.shape.planes) await cluster.mustOn(name, 'etcdctl get / >/dev/null');
  await losePermanently(lost, cluster.file, cluster.name);
  writer.resume();
}

async function diagnose(cluster: Cluster): Promise<Diagnosis> {
  const { stdout, stderr, exitCode } = await cluster.run('diagnose', '-o', 'json');
  expect([0, 6, 7, 12], stderr).toContain(exitCode);
  return JSON.parse(stdout) as Diagnosis;
}

/** Waits until `diagnose` knows what to do. */
export function firstAdvice(cluster: Cluster): Promise<PublishedSituation> {
  return until('diagnose names a situation', async () => (await diagnose(cluster)).situations[0], { everyMs: 3_000 });
}

/** Without `quorate`. */
const wordsOf = (command: string): readonly string[] => splitCommandLine(command).slice(1);

/** A machine that is still booting may not respond, but no command may be wrong. */
export async function show(cluster: Cluster, { title, command }: PublishedSituation): Promise<void> {
  say(`${title}: ${command}`);
  const { stderr } = await cluster.run(...wordsOf(command));
  expect(stderr, command).not.toMatch(/unknown (flag|option|command)|code: USAGE/);
}

/** Runs the first advice until there is none. A command that changes the cluster must not be refused. */
export async function followAdvice(cluster: Cluster): Promise<void> {
  let deadline = Date.now() + DEADLINE_MS;
  for (let commands = 0; ;) {
    const { situations, problems, undecided } = await diagnose(cluster);
    const [first] = situations;
    if (first === undefined && problems.length === 0 && undecided === undefined) return;
    const state = JSON.stringify({ situations, problems, undecided }, null, 1);
    expect(commands, `the advice goes in a circle: ${state}`).toBeLessThan(6);
    if (Date.now() > deadline) expect.fail(`diagnose has no repair: ${state}`);
    if (first === undefined || first.kind === 'inspect') {
      if (first !== undefined) await show(cluster, first);
      await cluster.run('health', '--wait', '30s');
      continue;
    }
    say(`${first.title}: ${first.command}`);
    for (const part of first.command.split(' && ')) await cluster.must(...wordsOf(part));
    commands += 1;
    deadline = Date.now() + DEADLINE_MS;
  }
}
