import { join } from 'node:path';
import { beforeEach, describe, expect, it, vi } from 'vitest';
import type { Exercise } from '../../../src/lab/exercise.ts';
import { EXERCISES } from '../../../src/lab/exercises/index.ts';
import { type LabRecord, writeRecord } from '../../../src/lab/record.ts';
import { labSpec } from '../../../src/lab/scene.ts';
import { writeClusterRecord } from '../../../src/machines/local/records.ts';
import { useDirectory } from '../../helpers/system/directory.ts';
import { cli } from '../cli/harness.ts';

const dir = useDirectory();
beforeEach(() => {
  for (const name of ['STATE', 'RUNTIME', 'CACHE']) vi.stubEnv(`QUORATE_${name}_DIR`, join(dir, name));
});

const [first, second] = EXERCISES as readonly [Exercise, Exercise, ...Exercise[]];
const RECORD: LabRecord = { startedMs: 1, isReady: true, notes: { orders: 'a-uid', member: 'cp3' }, hints: 0 };

const haveCluster = (exercise: Exercise) =>
  writeClusterRecord({ spec: labSpec(exercise, '10.87.7.0/24'), bridge: 'q-lab', createdMs: 1 });

async function haveLab(exercise: Exercise, record: Partial<LabRecord> = {}): Promise<void> {
  await haveCluster(exercise);
  await writeRecord(exercise, { ...RECORD, ...record });
}

async function json(...argv: readonly string[]): Promise<Record<string, unknown>> {
  const { exitCode, stdout } = await cli(['lab', ...argv, '-o', 'json']);
  return { exitCode, ...(JSON.parse(stdout) as Record<string, unknown>) };
}

describe('quorate lab', () => {
  it('lists every exercise with its state', async () => {
    await haveLab(first, { solvedMs: 2 });
    await haveLab(second, { isReady: false });
    const { labs } = (await json('list')) as unknown as { labs: readonly { name: string; state: string }[] };
    expect(labs.map(({ name }) => name)).toEqual(EXERCISES.map(({ name }) => name));
    expect(labs.map(({ state }) => state)).toEqual(['solved', 'incomplete', ...EXERCISES.slice(2).map(() => 'none')]);
  });

  it('gives one hint more each time, and all of them after the last one', async () => {
    await haveLab(first);
    const numbers = async () =>
      ((await json('hint')).hints as readonly { number: number }[]).map(({ number }) => number);
    expect([await numbers(), await numbers(), await numbers()]).toEqual([[1], [2], [3]]);
    expect(await numbers()).toEqual([1, 2, 3]);
    const { stdout } = await cli(['lab', 'hint']);
    expect(stdout).toContain('Hint 2 of 3');
    expect(stdout).toContain('quorate lab solution');
  });

  it('explains a solution with the addresses of the lab', async () => {
    await haveLab(first);
    const { exitCode, stdout } = await cli(['lab', 'solution', first.name]);
    expect(exitCode).toBe(0);
    expect(stdout).toContain('controlPlaneEndpoint: 10.87.7.41:6443');
    expect(stdout).toContain("JOIN='...'");
    expect(stdout).toContain(`--cluster lab-${first.name}`);
  });

  it('needs a name only when there are several labs', async () => {
    expect(await json('solution')).toMatchObject({ exitCode: 3, error: { code: 'CLUSTER_NOT_FOUND' } });
    await haveLab(first);
    await haveLab(second);
    expect(await json('solution')).toMatchObject({
      exitCode: 2,
      error: { code: 'USAGE', data: { labs: [first.name, second.name] } },
    });
    expect(await json('solution', second.name)).toMatchObject({ exitCode: 0, lab: second.name });
  });

  it('names the command that helps when a start was interrupted', async () => {
    await haveLab(first, { isReady: false });
    expect(await json('check')).toMatchObject({
      error: { code: 'MACHINE_FAILED', hint: `start it again: quorate lab start ${first.name}` },
    });
  });

  it("never touches a cluster of the user's own, whatever its name", async () => {
    await haveCluster(first);
    for (const verb of ['start', 'stop', 'check'])
      expect(await json(verb, first.name), verb).toMatchObject({ exitCode: 3, error: { code: 'FOREIGN_MACHINE' } });
    expect(await json('stop')).toMatchObject({ error: { code: 'CLUSTER_NOT_FOUND' } });
  });

  it.each(['diagnose', 'health', 'status'])('makes %s warn in a lab, and in no other cluster', async (verb) => {
    const progress = async () => (await cli([verb, '--cluster', `lab-${first.name}`])).stderr;
    await haveCluster(first);
    expect(await progress()).not.toContain('quorate lab check');
    await haveLab(first);
    expect(await progress()).toContain('quorate lab check');
  });

  it('refuses an unknown exercise, and completes the known names', async () => {
    expect(await json('start', 'nonsense')).toMatchObject({ exitCode: 2, error: { code: 'USAGE' } });
    const { stdout } = await cli(['__complete', '--', 'lab', 'start', 'e']);
    expect(stdout.trim()).toBe('etcd-member');
  });
});
