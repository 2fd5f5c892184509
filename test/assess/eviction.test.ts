// Whose pods Kubernetes evicts in the layouts of `quorate init`, and whether `assess` says the same.
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, describe, expect, it, type TestContext } from 'vitest';
import { taintHoldSeconds } from '../../src/spec/settings/eviction.ts';
import type { ClusterSpec } from '../../src/spec/types.ts';
import { LOSSES, layout, modelledEvictions, workersOf } from '../helpers/api/evictions.ts';
import { type ControlPlane, startControlPlane } from './control-plane.ts';
import { type Stage, type StageOptions, startStage } from './lost-nodes.ts';

const idle: ControlPlane[] = [];
afterAll(() => Promise.all(idle.map((plane) => plane.stop())));

/** A case takes a minute and little CPU, so several run at once, each on a control plane of its own. */
async function onStage(
  spec: ClusterSpec,
  play: (stage: Stage) => Promise<void>,
  options?: StageOptions,
): Promise<void> {
  const plane = idle.pop() ?? (await startControlPlane());
  try {
    const stage = await startStage(plane, spec, options);
    await play(stage).finally(stage.stop);
  } finally {
    idle.push(plane);
  }
}

/** The hold covers a controller that is done within it. On a starved host, the case shows nothing. */
async function expectNoTaint(stage: Stage, { skip }: TestContext, apartSeconds = 0): ReturnType<Stage['taints']> {
  const taints = await stage.taints([]);
  const seconds = (await stage.markingSeconds()) - apartSeconds;
  const hold = taintHoldSeconds(layout({ workers: 1 })) ?? 0;
  // Times are whole seconds.
  skip(taints.size > 0 && seconds >= hold - 1, `the controller took ${seconds} s to mark the pods`);
  expect(taints).toEqual(new Map());
  return taints;
}

describe.concurrent('the node controller', () => {
  it('evicts pods that have nowhere to go without the policy (kubernetes #111385)', () =>
    onStage(
      layout({ workers: 1 }),
      async (stage) => {
        stage.lose(['worker1']);
        await stage.untilNotReady(['worker1']);
        expect(await stage.evicted(['worker1'])).toEqual(['worker1']);
      },
      // More than the controller's burst of requests, so that marking them takes a second on any host.
      { podsPerNode: 300, hasPolicy: false },
    ));

  it.for([1, 5])('keeps the pods of %i full workers', (workers, context) => {
    const spec = layout({ workers });
    return onStage(
      spec,
      async (stage) => {
        stage.lose(workersOf(spec));
        await expectNoTaint(stage, context);
        expect(await stage.evicted([])).toEqual([]);
      },
      { podsPerNode: 110 },
    );
  });

  it.for([4, 7, 10])('keeps the pods of workers that go, and come back, %i s apart', (seconds, context) =>
    onStage(layout({ workers: 2 }), async (stage) => {
      stage.lose(['worker1']);
      await sleep(seconds * 1000);
      stage.lose(['worker2']);
      await expectNoTaint(stage, context, seconds);
      await stage.bringBack('worker2');
      await sleep(seconds * 1000);
      await stage.bringBack('worker1');
      expect(await stage.evicted([])).toEqual([]);
    }),
  );

  it('evicts from the worker that stays away when another is back', () =>
    onStage(layout({ workers: 2 }), async (stage) => {
      stage.lose(['worker1', 'worker2']);
      await stage.taints([]);
      await stage.bringBack('worker2');
      expect(await stage.evicted(['worker1'])).toEqual(['worker1']);
    }));

  it.for(LOSSES)('$title', ({ title, spec, lost, evicted }, context) =>
    onStage(spec, async (stage) => {
      stage.lose(lost);
      await stage.untilNotReady(lost);
      const notReady = Date.now() / 1000;
      const taints = await (evicted.length === 0 ? expectNoTaint(stage, context) : stage.taints(evicted));
      expect([...taints.keys()].sort()).toEqual(evicted);
      expect(await stage.evicted(evicted)).toEqual(evicted);
      expect(modelledEvictions(spec, lost)).toEqual(evicted);
      const seconds = [...taints.values()].map((at) => Math.round(at - notReady));
      if (seconds.length > 0)
        process.stdout.write(`${title}: tainted ${seconds.join(', ')} s after the last was NotReady\n`);
    }),
  );
});
