// What clients notice of planned work: real etcd members and API servers behind quorate's HAProxy, in a namespace.
import { beforeAll, expect, it } from 'vitest';
import { runWithServers } from './planned-work/run.ts';
import type { Outcomes } from './planned-work/writers.ts';

let seen: Record<'kept' | 'fresh' | 'transfers', Outcomes> & { stored: readonly string[] };

beforeAll(async () => {
  seen = await runWithServers('planned-work/main.ts');
  for (const part of ['kept', 'fresh', 'transfers'] as const)
    for (const [outcome, { length }] of Object.entries(seen[part]))
      process.stdout.write(`${part}: ${length} × ${outcome}\n`);
});

const failuresBut = (outcomes: Outcomes, expected: RegExp) =>
  Object.keys(outcomes).filter((outcome) => outcome !== 'created' && !expected.test(outcome));

it('a new connection does not notice that an API server stops', () => {
  expect(Object.keys(seen.fresh)).toEqual(['created']);
});

// k8s.io/apiserver pkg/server/filters/waitgroup.go: it comes with Retry-After, so client-go repeats the request.
it('a kept connection gets at most a 503 from that server', () => {
  expect(failuresBut(seen.kept, /^503 apiserver is shutting down$/)).toEqual([]);
});

// go.etcd.io/raft raft.go, stepLeader: a leader drops proposals during a transfer, and does not tell a follower.
it('a leadership transfer fails a write only by dropping its proposal', () => {
  expect(failuresBut(seen.transfers, /raft proposal dropped|etcdserver: request timed out/)).toEqual([]);
});

it('every acknowledged write is stored', () => {
  for (const { created } of [seen.kept, seen.fresh, seen.transfers]) {
    expect(created?.length).toBeGreaterThan(0);
    expect(created?.filter((name) => !seen.stored.includes(name))).toEqual([]);
  }
});
