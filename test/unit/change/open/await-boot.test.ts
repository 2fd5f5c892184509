// A command that starts right after a power cut waits for what starts by itself, and for nothing else.
import { expect, it } from 'vitest';
import { observeAfterBoot, whyBooting } from '../../../../src/change/open/await-boot.ts';
import type { Observation } from '../../../../src/cluster/observed.ts';
import { silentContext } from '../../../../src/core/context.ts';
import { API_SERVER_MANIFEST } from '../../../../src/node/paths.ts';
import { API_DOWN, healthyCluster, type Seen } from '../../../helpers/observed.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';
import { skipPauses } from '../../../helpers/system/pauses.ts';
import { withFacts, withNode } from '../up/scenario.ts';

skipPauses();

const spec = makeSpec({ controlPlanes: 3, workers: 1 });
const healthy = await healthyCluster(spec);

function booted({ agoMs = 5_000, writtenAgoMs = 86_400_000, names = Object.keys(healthy.machines) } = {}): Seen {
  const mtimeMs = healthy.takenAtMs - writtenAgoMs;
  const boot = (seen: Seen, name: string): Seen =>
    withFacts(withNode(seen, name, { bootId: 'new' }), name, ({ files }) => ({
      bootId: 'new',
      startedMs: { init: seen.takenAtMs - agoMs },
      files: Object.fromEntries(Object.entries(files).map(([path, file]) => [path, { ...file, mtimeMs }])),
    }));
  return names.reduce(boot, healthy);
}

const down = (seen: Seen): Observation => ({ ...seen, kube: API_DOWN, etcd: API_DOWN, apiServers: [] });
const withoutApiOnCp2 = (seen: Seen): Seen => ({
  ...seen,
  apiServers: seen.apiServers.map((server) => ({ ...server, ready: server.machine !== 'cp2' })),
});

it.each([
  ['cluster', 3],
  ['etcd', 1],
] as const)('waits until the %s runs', async (needs, last) => {
  const states = [down(booted()), withoutApiOnCp2(booted()), withNode(booted(), 'cp3', { bootId: 'old' }), booted()];
  let reads = 0;
  const read = async () => states[reads++] ?? healthy;
  expect(await observeAfterBoot(silentContext(), spec, needs, read)).toBe(states[last]);
});

it.each([
  ['booted an hour ago', { agoMs: 3_600_000 }],
  ['was built after the boot', { writtenAgoMs: 1_000 }],
  ['has booted only one member', { names: ['cp1'] }],
])('does not delay the repair of a cluster that %s', (_what, boot) => {
  expect(whyBooting(spec, down(booted(boot)), 'cluster')).toBeUndefined();
});

it('does not wait for an API server whose manifest an interrupted upgrade has removed', () => {
  const seen = withFacts(withoutApiOnCp2(booted()), 'cp2', ({ files }) => {
    const { [API_SERVER_MANIFEST]: _removed, ...rest } = files;
    return { files: rest };
  });
  expect(whyBooting(spec, seen, 'cluster')).toBeUndefined();
});

it.each([
  ['behind', 3_600_000],
  ['ahead', -3_600_000],
])("uses the machines' time if this host's clock is an hour %s", (_what, clockSkewMs) => {
  const skew = (seen: Seen, name: string): Seen => withFacts(seen, name, () => ({ clockSkewMs }));
  const whyAfter = (agoMs: number) =>
    whyBooting(spec, down(Object.keys(healthy.machines).reduce(skew, booted({ agoMs }))), 'cluster');
  expect([whyAfter(5_000), whyAfter(600_000)]).toEqual(['etcd has no leader', undefined]);
});
