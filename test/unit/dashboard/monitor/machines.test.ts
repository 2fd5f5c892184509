import { duplexPair } from 'node:stream';
import { afterEach, expect, it, vi } from 'vitest';
import { silentContext } from '../../../../src/core/context.ts';
import { watchMachines } from '../../../../src/dashboard/monitor/links/machines.ts';
import type { Fleet } from '../../../../src/machines/fleet.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';

afterEach(() => void vi.useRealTimers());

it('does not take a host over SSH for dead after three slow seconds, but after five', async () => {
  vi.useFakeTimers({ toFake: ['Date'] });
  const spec = makeSpec({ driver: 'ssh', controlPlanes: 1, workers: 0 });
  const fleet = { spec, machine: () => ({ open: async () => duplexPair()[0] }) } as unknown as Fleet;
  const watch = watchMachines(silentContext(), fleet, () => {});
  const after = async (ms: number) => {
    vi.advanceTimersByTime(ms);
    await watch.ask(false);
    return watch.latest().machines;
  };
  expect([await after(0), await after(3_000), await after(2_000)]).toEqual([{}, {}, { cp1: 'silent' }]);
  watch.close();
});
