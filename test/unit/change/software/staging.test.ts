import { describe, expect, it } from 'vitest';
import { removeLeftCopies, stageNewBinaries } from '../../../../src/change/software/staging.ts';
import { requireRoom } from '../../../../src/change/software/transfer/room.ts';
import { silentContext } from '../../../../src/core/context.ts';
import type { Machine } from '../../../../src/machines/machine.ts';
import type { MachineFacts } from '../../../../src/node/facts/facts.ts';
import { LAST_GOOD_MARK, TRANSFER_DIR } from '../../../../src/node/paths.ts';
import { healthyCluster, type Seen } from '../../../helpers/observed.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';
import { withFacts } from '../up/scenario.ts';

const spec = makeSpec({ driver: 'ssh' });
const withFile = (seen: Seen, name: string, path: string): Seen =>
  withFacts(seen, name, ({ files }) => ({ files: { ...files, [path]: { sha256: '', mode: 0o700, mtimeMs: 0 } } }));
const outdated = (seen: Seen, name: string): Seen => withFacts(seen, name, () => ({ binaries: {} }));
const ids = (steps: readonly { readonly id: string }[]): string[] => steps.map(({ id }) => id);

it('stages on all outdated machines at once, unless one is out of service already', async () => {
  const healthy = await healthyCluster(spec);
  const seen = outdated(outdated(healthy, 'cp2'), 'w1');
  expect(stageNewBinaries.plan(spec, healthy)).toEqual([]);
  expect(stageNewBinaries.plan(spec, seen).map(({ lane }) => lane)).toEqual(['cp2', 'w1']);
  expect(stageNewBinaries.plan(spec, withFile(seen, 'cp2', LAST_GOOD_MARK))).toEqual([]);
});

it('removes the copies of an interrupted run once no machine needs them', async () => {
  const seen = withFile(await healthyCluster(spec), 'cp1', TRANSFER_DIR);
  expect(ids(removeLeftCopies.plan(spec, seen))).toEqual(['cp1/copies']);
  expect(removeLeftCopies.plan(spec, outdated(seen, 'w1'))).toEqual([]);
});

describe('room for 2 × 100 KiB on a disk of 10,000 KiB', () => {
  function check(free: number, active: boolean, config = ''): Promise<void> {
    const stdout = `/dev/sda1 10000 ${10000 - free} ${free} 50% /\n`.repeat(4);
    const remote = { name: 'w1', exec: async () => ({ stdout }), readFile: async () => Buffer.from(config) };
    const facts = { layout: { components: {} }, units: { 'kubelet.service': { active } } };
    const needs = ['/a', '/b'].map((directory) => ({ directory, sizeBytes: 102_400 }));
    return requireRoom(silentContext(), remote as unknown as Machine, facts as unknown as MachineFacts, needs);
  }

  it.each([
    ['above the threshold of evictions', 1700, true, ''],
    ['on a node that evicts already', 1000, true, ''],
    ['without a kubelet', 1600, false, ''],
    ["above the node's own threshold", 1600, true, 'evictionHard: { imagefs.available: 10% }'],
  ])('is there %s', (_when, free, active, config) => expect(check(free, active, config)).resolves.toBeUndefined());

  it.each([
    [1699, /needs 200 KiB in \/, .* and the kubelet evicts pods below/],
    [199, /needs 200 KiB in \/, 199 KiB are free$/],
  ])('is not there with %i KiB', (free, message) => expect(check(free, true)).rejects.toThrow(message));
});
