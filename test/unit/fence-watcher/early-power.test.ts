import { expect, it } from 'vitest';
import { silentContext } from '../../../src/core/context.ts';
import type { WatchedNode } from '../../../src/fence-watcher/decide.ts';
import { EarlyPower } from '../../../src/fence-watcher/early-power.ts';
import { LateNodes } from '../../../src/fence-watcher/lateness.ts';
import { World } from './world.ts';

function silentNode(status: () => Promise<'on' | 'off'>) {
  const early = new EarlyPower();
  const trusted = [{ evidence: 'agent', title: 'BMC', measuresPower: true, status, off: async () => {} }] as const;
  const node = { ...(new World(1, 0, 0).nodes()[0] as WatchedNode), trusted };
  const read = async (more: Partial<WatchedNode>, nowMs = 0) => {
    await early.read(silentContext(), [{ ...node, ...more }], 10_000, nowMs);
    return early.of('cp1');
  };
  return { early, read };
}

it('takes an early "off" from its time until the device says otherwise', async () => {
  const { early, read } = silentNode(async () => 'off');
  expect((await read({ unreachableMs: 9_000 })).isSeenOff).toBeUndefined();
  expect((await read({ unreachableMs: 10_000 })).isSeenOff).toBe(true);
  early.requireWholeWait('cp1');
  expect((await read({ unreachableMs: 12_000 })).isSeenOff).toBe(false);
});

it('takes neither "on" nor a failure for "off"', async () => {
  for (const status of [async () => 'on' as const, () => Promise.reject(new Error('timed out'))]) {
    const { read } = silentNode(status);
    expect((await read({ lateness: 'alone' })).isOffWhileLate).toBe(false);
    expect((await read({ unreachableMs: 10_000 })).isSeenOff).toBe(false);
  }
});

it('asks about a late node every 3 s, and not while others are late', async () => {
  let asked = 0;
  const { read } = silentNode(async () => (asked++ < 9 ? 'on' : 'off'));
  for (let second = 0; second < 12; second++) await read({ lateness: second < 7 ? 'alone' : 'shared' }, second * 1000);
  expect(asked).toBe(3);
});

it('gives a late node one attempt in an outage, and still the shorter wait', async () => {
  const { early, read } = silentNode(async () => 'off');
  expect((await read({ lateness: 'first' })).isOffWhileLate).toBe(true);
  early.requireUnreachable('cp1');
  expect((await read({ lateness: 'alone' }, 9_000)).isOffWhileLate).toBe(false);
  expect((await read({ unreachableMs: 10_000 })).isSeenOff).toBe(true);
  early.keepOnly([]);
  expect((await read({ lateness: 'first' })).isOffWhileLate).toBe(true);
});

it("takes no overtaken response for another node's renewal", () => {
  const late = new LateNodes();
  const read = (startMs: number, b: number) => {
    const heartbeats = new Map(
      Object.entries({ a: 0, b }).map(([name, renewedMs]) => [name, { renewedMs, intervalMs: 3_000 }]),
    );
    return late.update({ startMs, endMs: startMs, heartbeats }, ['a', 'b']).get('a');
  };
  expect([read(0, 1), read(3_000, 2), read(4_000, 2), read(2_000, 1), read(5_000, 2), read(7_000, 2)]).toEqual([
    undefined,
    undefined,
    'first',
    'first',
    'first',
    'shared',
  ]);
});
