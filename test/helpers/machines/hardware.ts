// Observations of machines with bad disks and links.
import type { DiskWrites } from '../../../src/node/facts/disk-writes.ts';
import { withFacts } from '../../unit/change/up/scenario.ts';
import type { Seen } from '../observed.ts';

type Fault = (seen: Seen, name: string) => Seen;

export function withLatency(latencyMs: number): Fault {
  return (seen, name) =>
    withFacts(seen, name, () => ({ diskWrites: [{ path: '/var/lib', state: 'ok', stalledMs: 0, latencyMs }] }));
}

/** The machine gives no facts, and its node stays Ready. */
export function withStall(state: DiskWrites['state'], stalledMs = 45_000): Fault {
  const diskWrites = [{ path: '/var/lib', state, stalledMs, latencyMs: 2 }];
  return (seen, name) => ({
    ...seen,
    machines: { ...seen.machines, [name]: { name, state: 'unreachable', diskWrites } },
  });
}

export const withLoss: Fault = (seen, name) => {
  const names = Object.keys(seen.machines);
  const clean = names.flatMap((from) =>
    names.filter((to) => to !== from).map((to) => ({ from, to, sent: 60, lost: 0, gaps: 0 })),
  );
  const pings = (seen.pings ?? clean).map((one) =>
    [one.from, one.to].includes(name) ? { ...one, lost: 21, gaps: 13 } : one,
  );
  return { ...seen, pings };
};
