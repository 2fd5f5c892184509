// The lock on the control planes, for as long as somebody works under it.

import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { REBOOT_VERB, withOperatorLock } from '../../../../src/change/records/operator-lock.ts';
import { RunDescription } from '../../../../src/change/records/run-description.ts';
import { createFleet } from '../../../../src/machines/fleet.ts';
import { recordingContext } from '../../../helpers/context.ts';
import { eventually } from '../../../helpers/eventually.ts';
import { createFakeDriver } from '../../../helpers/fake-machines/driver.ts';
import { healthyCluster } from '../../../helpers/observed.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';

beforeEach(() => void vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] }));
afterEach(() => void vi.useRealTimers());

it('has its heartbeat after Ctrl-C too, until the work has ended: undoing things takes minutes', async () => {
  const spec = makeSpec({ controlPlanes: 1, workers: 0 });
  const beats: string[] = [];
  const answer = ({ argv }: { readonly argv: readonly string[] }) => {
    if (argv[4] === 'beat') beats.push(String(argv[5]));
    return {};
  };
  const driver = createFakeDriver({ power: 'running', rules: [{ when: ['sh'], answer }] });
  const fleet = createFleet(spec, () => driver);
  const ctx = recordingContext();
  await withOperatorLock(
    ctx,
    fleet,
    await healthyCluster(spec),
    await RunDescription.of(ctx, 'drill run'),
    async () => {
      ctx.abort.abort();
      vi.advanceTimersByTime(10_000);
      await eventually(() => expect(beats).toHaveLength(1));
    },
  );
  vi.advanceTimersByTime(60_000);
  expect(beats).toHaveLength(1);
});

it.each([
  ['up', 1],
  [REBOOT_VERB, 0],
])('reports a failed heartbeat unless machines are meant to be down: %s', async (verb, notes) => {
  const spec = makeSpec({ controlPlanes: 1, workers: 0 });
  let beats = 0;
  const answer = ({ argv }: { readonly argv: readonly string[] }) => {
    if (argv[4] === 'beat' && ++beats === 1) throw new Error('no route to host');
    return {};
  };
  const fleet = createFleet(spec, () => createFakeDriver({ power: 'running', rules: [{ when: ['sh'], answer }] }));
  const ctx = recordingContext();
  await withOperatorLock(ctx, fleet, await healthyCluster(spec), await RunDescription.of(ctx, verb), async () => {
    for (const count of [1, 2]) {
      vi.advanceTimersByTime(10_000);
      await eventually(() => expect(beats).toBe(count));
    }
  });
  expect(ctx.events.filter(({ code }) => code === 'note')).toHaveLength(notes);
});

it('names the machines of its steps, and forgets them a while after their end', async () => {
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval', 'Date'] });
  const spec = makeSpec({ controlPlanes: 1, workers: 2 });
  let holder: { readonly machines?: readonly string[] } = {};
  const answer = ({ argv }: { readonly argv: readonly string[] }) => {
    if (argv[4] === 'take' || argv[4] === 'describe') holder = JSON.parse(String(argv[6]));
    return {};
  };
  const fleet = createFleet(spec, () => createFakeDriver({ power: 'running', rules: [{ when: ['sh'], answer }] }));
  const ctx = { ...recordingContext(), args: ['up', '--rebalance'] };
  const description = await RunDescription.of(ctx, 'up', ['w2']);
  await withOperatorLock(ctx, fleet, await healthyCluster(spec), description, async ({ emit }) => {
    expect(holder).toMatchObject({ args: ctx.args, machines: ['w2'] });
    const step = { phase: 'roll', step: 'w1/change', machine: 'w1', title: 'change the kubelet' };
    emit('step.started', step);
    await eventually(() => expect(holder.machines).toEqual(['w1', 'w2']), 60_000);
    emit('step.finished', { ...step, outcome: 'ok', durationMs: 1 });
    expect(description.current().machines).toEqual(['w1', 'w2']);
    await eventually(() => expect(holder.machines).toEqual(['w2']), 60_000);
  });
});
