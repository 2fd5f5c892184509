import { expect, it } from 'vitest';
import { runKubeadm } from '../../../../src/change/kubeadm/host.ts';
import { createFleet } from '../../../../src/machines/fleet.ts';
import { recordingContext } from '../../../helpers/context.ts';
import { createFakeDriver } from '../../../helpers/fake-machines/driver.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';

it('keeps the success of kubeadm if the sync after it fails, and warns', async () => {
  const ctx = recordingContext();
  const driver = createFakeDriver({ power: 'running', rules: [{ when: ['sh'], answer: { stdout: 'upgraded' } }] });
  const machine = createFleet(makeSpec({ controlPlanes: 1, workers: 0 }), () => driver).machine('cp1');
  const host = { ...machine, syncDisks: () => Promise.reject(new Error('timed out')) };
  expect(await runKubeadm(ctx, host, ['kubeadm', 'upgrade', 'node'])).toBe('upgraded');
  expect(ctx.events.filter(({ code }) => code === 'warning').map(({ data }) => data)).toEqual([
    { text: 'cannot sync the disks of cp1, so a power cut may undo its last changes: timed out' },
  ]);
});
