import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { withProgress } from '../../../src/artifacts/progress.ts';
import { recordingContext } from './support/sandbox.ts';

describe('progress', () => {
  beforeEach(() => {
    vi.useFakeTimers();
  });
  afterEach(() => {
    vi.useRealTimers();
  });

  it('reports at once, then twice a second whatever happens, with the newest state, and at the end', async () => {
    const { ctx, events } = recordingContext();
    const done = withProgress(ctx, 'kubelet', 'build', { detail: 'start' }, async (update) => {
      for (let step = 0; step < 100; step++) {
        update({ detail: `step ${step}` });
        await vi.advanceTimersByTimeAsync(20);
      }
    });
    await done;
    expect(events).toHaveLength(1 + 2_000 / 500 + 1);
    expect(events[0]?.data).toMatchObject({ elapsedMs: 0, detail: 'start' });
    expect(events.at(-1)?.data).toMatchObject({ elapsedMs: 2_000, detail: 'step 99', finished: true });
  });

  it('estimates how long the work takes from how fast it has gone so far', async () => {
    const { ctx, events } = recordingContext();
    await withProgress(ctx, 'kubelet', 'build', {}, async (update) => {
      await vi.advanceTimersByTimeAsync(30_000);
      // What lay there before is no sign of speed.
      update({ fraction: 0.5 });
      await vi.advanceTimersByTimeAsync(10_000);
      update({ fraction: 0.6 });
      await vi.advanceTimersByTimeAsync(500);
    });
    const expected = events.map(({ data }) => ('expectedMs' in data ? data.expectedMs : undefined));
    expect(new Set(expected.slice(0, -2))).toEqual(new Set([undefined]));
    expect(expected.at(-1)).toBe(40_500 + 4 * 10_500);
  });

  it('emits nothing after the work ended, also when it failed', async () => {
    const { ctx, events } = recordingContext();
    const failing = withProgress(ctx, 'kubelet', 'build', {}, () => Promise.reject(new Error('no')));
    await expect(failing).rejects.toThrow('no');
    await vi.advanceTimersByTimeAsync(5_000);
    expect(events.map(({ data }) => 'finished' in data)).toEqual([false, true]);
  });
});
