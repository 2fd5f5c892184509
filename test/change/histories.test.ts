// Walks one cluster for each seed through operations and mishaps. SEED=7 STEPS=15 replays a walk.
import { randomInt } from 'node:crypto';
import { rm } from 'node:fs/promises';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { AT_ALL_SERVERS, startWriter, type Writer } from '../support/clients/creating-client.ts';
import { Cluster } from './histories/cluster.ts';
import { expectMembersAgree, expectOneHistory, expectTruthfulHealth, readOrigin } from './histories/invariants.ts';
import { MISHAPS } from './histories/mishaps.ts';
import { firstAdvice, followAdvice, operate, say, show } from './histories/operator.ts';
import { describeStep, type MishapStep, planWalk, SPLIT_BRAIN_SEED } from './histories/plan.ts';

const SEEDS = process.env.SEED ? process.env.SEED.split(',').map(Number) : [SPLIT_BRAIN_SEED, randomInt(1_000_000)];
const STEPS = Number(process.env.STEPS || 15);
if (![...SEEDS, STEPS].every((number) => Number.isInteger(number) && number >= 0))
  throw new Error('SEED and STEPS take whole numbers: make test-all ONLY=change/histories SEED=7,8 STEPS=15');

describe.each(SEEDS)('seed %i', (seed) => {
  const cluster = new Cluster(seed);
  let writer: Writer;
  let origin = '';
  let isIntact = true;

  beforeAll(async () => {
    process.stdout.write(
      `seed ${seed}; to replay it: make test-all ONLY=change/histories SEED=${seed} STEPS=${STEPS}\n`,
    );
    await cluster.must('down');
    await cluster.must('up');
    origin = await readOrigin(cluster, 'cp1');
    expect(origin).not.toMatch(/^(none)?$/);
    writer = startWriter(await cluster.must('kubeconfig'), AT_ALL_SERVERS);
  });

  afterAll(async () => {
    await writer?.pause();
    if (process.env.QUORATE_TEST_KEEP !== undefined && !isIntact) return say(`kept: ${cluster.file}`);
    await cluster.must('down');
    await rm(cluster.directory, { recursive: true });
  });

  async function suffer({ mishaps, machines }: MishapStep): Promise<void> {
    for (const mishap of mishaps) await MISHAPS[mishap].inject(cluster, machines);
    await expectOneHistory(cluster, origin);
    await expectTruthfulHealth(cluster);
    const repairs = mishaps.flatMap((mishap) => MISHAPS[mishap].repair ?? []);
    if (repairs.length === 0) return;
    const advice = await firstAdvice(cluster);
    if (advice.kind === 'inspect') await show(cluster, advice);
    // The data is intact, so no advice may give it up without a word.
    else if (!mishaps.includes('empty-disk'))
      expect([...advice.found, advice.does].join('\n'), advice.command).toContain('just not mounted');
    await expectOneHistory(cluster, origin);
    for (const repair of repairs) for (const machine of machines) await repair(cluster, machine);
  }

  it.for(planWalk(seed, STEPS).map((step, index) => [index + 1, describeStep(step), step] as const))(
    'step %i: %s',
    async ([, , step], { skip }) => {
      if (!isIntact) skip('an earlier step has failed');
      isIntact = false;
      await ('mishaps' in step ? suffer(step) : operate(cluster, writer, step));
      await followAdvice(cluster);
      // The operator comes back, and finishes the change.
      if ('killedAfter' in step) await cluster.must('up');
      if (!(await expectTruthfulHealth(cluster))) {
        await cluster.must('health', '--wait', '10m');
        await expectTruthfulHealth(cluster);
      }
      await expectOneHistory(cluster, origin);
      await expectMembersAgree(cluster);
      await writer.awaitWrites(2);
      expect((await writer.stop()).lost, 'acknowledged writes are lost').toEqual([]);
      writer.resume();
      isIntact = true;
    },
  );
});
