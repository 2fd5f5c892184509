// What clients notice of API servers that start or stall, behind quorate's HAProxy.
import { beforeAll, expect, it } from 'vitest';
import { failoverTimings } from '../../../src/node/failover.ts';
import { makeSpec } from '../../helpers/spec/spec.ts';
import { runWithServers } from './planned-work/run.ts';
import type { Start } from './unready/main.ts';

let seen: Record<'direct' | 'balanced', Start> & {
  brief: { kept: number; downMs: number };
  stall: readonly (number | string)[];
  log: string;
};

beforeAll(async () => {
  seen = await runWithServers('unready/main.ts');
  for (const way of ['direct', 'balanced'] as const)
    process.stdout.write(`${way}: ${seen[way].refusals} × 403, served after ${seen[way].servedAfterMs} ms\n`);
  process.stdout.write(`before, during and after a stall: ${seen.stall.join(', ')}\n`);
});

it('a starting API server gets clients once it has its RBAC rules, even if it never counts as ready', () => {
  expect(seen.balanced.refusals, seen.log).toBe(0);
  expect(seen.log).not.toMatch(/lua.*error/i);
});

it('an API server that is down for a moment keeps its connections', ({ skip }) => {
  skip(seen.brief.downMs >= failoverTimings(makeSpec()).sessionGraceMs, 'this host was too slow for a short outage');
  expect(seen.brief.kept, seen.log).toBeGreaterThan(0);
});

it('an API server that misses its checks loses its connections, and a retry reaches another', () => {
  expect(seen.stall, seen.log).toEqual([200, expect.stringMatching(/closed|reset|cancel/i), 200]);
  expect(seen.log).toMatch(/cp1 is DOWN, reason: Layer\d timeout/);
});
