import { expect, it, onTestFinished } from 'vitest';
import { dryRunRecords } from '../../../src/change/fencing/records.ts';
import { silentContext } from '../../../src/core/context.ts';
import { Sampler } from '../../../src/fence-watcher/situation.ts';
import type { Fleet } from '../../../src/machines/fleet.ts';
import { startApi } from '../../helpers/api/kube-server.ts';
import { makeSpec } from '../../helpers/spec/spec.ts';

const ctx = silentContext();
const fleet = { spec: makeSpec() } as Fleet;
const LOST = {
  metadata: { name: 'w1' },
  spec: { taints: [{ key: 'node.kubernetes.io/unreachable', effect: 'NoSchedule' }] },
  status: { conditions: [{ type: 'Ready', status: 'Unknown' }] },
};

async function lostNode(status: () => Promise<'on' | 'off'>) {
  const { kube, close } = await startApi(ctx, ({ path }) =>
    path.endsWith('/nodes') ? { body: { items: [LOST] } } : undefined,
  );
  onTestFinished(close);
  const sampler = new Sampler(30_000, dryRunRecords());
  const trusted = [{ evidence: 'agent', title: 'BMC', status, off: async () => {} }] as const;
  const isSeenOff = async (offAfterMs = 0) => {
    const sample = await sampler.sample(fleet, kube);
    await sampler.readPowerEarly(
      ctx,
      { ...sample, nodes: sample.nodes.map((node) => ({ ...node, trusted })) },
      offAfterMs,
    );
    return (await sampler.sample(fleet, kube)).nodes[0]?.isSeenOff === true;
  };
  return { sampler, isSeenOff };
}

it('takes an early "off" from its time until the device says otherwise', async () => {
  const { sampler, isSeenOff } = await lostNode(async () => 'off');
  expect(await isSeenOff(Infinity)).toBe(false);
  expect(await isSeenOff()).toBe(true);
  sampler.notePower('w1', 'on');
  expect(await isSeenOff()).toBe(false);
});

it('takes neither "on" nor a failure for "off"', async () => {
  for (const status of [async () => 'on' as const, () => Promise.reject(new Error('timed out'))])
    expect(await (await lostNode(status)).isSeenOff()).toBe(false);
});
