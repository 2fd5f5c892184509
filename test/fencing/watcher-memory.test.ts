// The fence watcher's heap over hours of rounds, with real HTTP requests and a clock that skips its pauses.
import { setImmediate as nextTurn } from 'node:timers/promises';
import { getHeapSpaceStatistics, setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { expect, it, onTestFinished, vi } from 'vitest';
import { silentContext } from '../../src/core/context.ts';
import { watchNodes } from '../../src/fence-watcher/watch.ts';
import { createFleet } from '../../src/machines/fleet.ts';
import type { MachineDriver } from '../../src/machines/machine.ts';
import type { ClusterSpec, MachineSpec } from '../../src/spec/types.ts';
import { startApi } from '../helpers/api/kube-server.ts';
import { makeSpec } from '../helpers/spec/spec.ts';

const ROUNDS_PER_HOUR = 3_600;
const WARM_UP_HOURS = 2;
const HOURS = 4;
/** One leaked entry for each request is about 600 KiB. */
const MAX_KIB_PER_HOUR = 220;

const clock = vi.hoisted(() => ({ skip: async (_ms: number) => {} }));
vi.mock('../../src/core/time/wait.ts', async (original) => ({
  ...(await original<object>()),
  sleep: (ms: number) => clock.skip(ms),
}));

/** Without compiled code. */
async function liveKiB(): Promise<number> {
  setFlagsFromString('--expose-gc');
  for (let pass = 0; pass < 3; pass++) {
    await nextTurn();
    runInNewContext('gc')();
  }
  const spaces = getHeapSpaceStatistics().filter(({ space_name }) => !space_name.includes('code'));
  return Math.round(spaces.reduce((sum, { space_used_size }) => sum + space_used_size, 0) / 1024);
}

it('keeps its heap level', async () => {
  const spec = makeSpec({ overrides: { powerOffCommand: ['false'], fencing: { unhealthy: { diskStalled: '1m' } } } });
  const exec = async () => ({ exitCode: 0, stdout: '', stderr: '' });
  const machine = (_spec: ClusterSpec, { name }: MachineSpec) => ({ name, exec });
  const fleet = createFleet(spec, () => ({ machine }) as unknown as MachineDriver);
  const items = spec.machines.map(({ name }) => ({
    metadata: { name },
    status: { conditions: [{ type: 'Ready', status: 'True' }] },
  }));
  const leases = items.map(({ metadata }) => ({ metadata }));
  const lists: Record<string, object> = { nodes: { items }, leases: { items: leases } };
  const over = new AbortController();
  const ctx = { ...silentContext(), signal: over.signal };
  const api = await startApi(ctx, ({ path }) => ({ body: lists[path.split('/').at(-1) ?? ''] ?? {} }));
  onTestFinished(api.close);
  vi.useFakeTimers({ toFake: ['performance'] });
  onTestFinished(() => void vi.useRealTimers());
  const hourly: number[] = [];
  let rounds = 0;
  clock.skip = async (ms) => {
    vi.advanceTimersByTime(ms);
    (api.requests as unknown[]).length = 0;
    await nextTurn();
    if (++rounds % ROUNDS_PER_HOUR === 0) hourly.push(await liveKiB());
    if (hourly.length === HOURS) over.abort();
  };
  const events: string[] = [];
  await watchNodes(ctx, {
    afterMs: 30_000,
    isDryRun: false,
    open: async () => fleet,
    connect: async () => api.kube,
    onReport: ({ event }) => void events.push(event),
  });
  process.stdout.write(`live heap after each hour, in KiB: ${hourly.join(', ')}\n`);
  expect(events).toEqual(['Watching']);
  const growth = (hourly[HOURS - 1] ?? 0) - (hourly[WARM_UP_HOURS - 1] ?? 0);
  expect(growth / (HOURS - WARM_UP_HOURS)).toBeLessThan(MAX_KIB_PER_HOUR);
});
