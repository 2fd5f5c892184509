import { expect, it } from 'vitest';
import type { Situation } from '../../../src/cluster/findings/finding.ts';
import type { ClaimedVolume } from '../../../src/cluster/volumes/volumes.ts';
import { withKnownError } from '../../../src/diagnosis/advice/known-errors.ts';
import { rebuild } from '../../../src/diagnosis/advice/last-resort.ts';
import { createFleet } from '../../../src/machines/fleet.ts';
import { createFakeDriver } from '../../helpers/fake-machines/driver.ts';
import { healthyCluster } from '../../helpers/observed.ts';
import { makeSpec } from '../../helpers/spec/spec.ts';
import { withFacts } from '../change/up/scenario.ts';

const spec = makeSpec();
const healthy = await healthyCluster(spec);

it('no rebuild is advised if it deletes a volume, or if the volumes are unknown', () => {
  const fleet = createFleet(spec, () => createFakeDriver({ power: 'running' }));
  const volume = { claim: 'shop/db', size: '1Gi', path: '/opt/a' } as ClaimedVolume;
  const advice = [{ pods: [], volumes: [] }, { pods: [], volumes: [volume] }, undefined].map((held) =>
    rebuild(fleet, healthy, spec.machines[0] ?? expect.fail(), held),
  );
  expect(advice.map(({ command }) => command)).toEqual(['quorate machine replace cp1', undefined, undefined]);
  expect(advice.map(({ cost }) => cost).join()).toMatch(/replaces its etcd member.*claim shop\/db/);
});

it("containerd is reset if its last run crashed in bbolt, and not for an earlier run's crash", () => {
  const journal = `t w1 containerd[2818]: panic: runtime error: slice bounds out of range
t w1 containerd[2818]: goroutine 23 [running]:
t w1 containerd[2818]: go.etcd.io/bbolt.(*Tx).page(0xf6fe9ee24b0?, 0xf6fe9e07e00?)
t w1 systemd[1]: containerd.service: Failed with result 'exit-code'.\n`;
  const log = { unit: 'containerd.service' };
  const situation = { id: 'node-broken', kind: 'inspect', where: 'w1', command: '', found: [''], log };
  const exited = withFacts(healthy, 'w1', () => ({ units: {} }));
  expect(
    [exited, healthy].map((seen) => withKnownError(spec, seen, situation as unknown as Situation, journal).command),
  ).toEqual(['quorate machine reboot w1 --repair', '']);
});

it.each(['allocated_pods_state', 'cpu_manager_state'])("the kubelet's damaged %s is moved aside", (file) => {
  const path = `/var/lib/kubelet/${file}`;
  const text = `could not restore state from checkpoint: delete the checkpoint file "${path}" before restarting Kubelet`;
  const situation = { id: 'node-broken', kind: 'inspect', where: 'w1', lastError: { component: 'kubelet', text } };
  expect(withKnownError(spec, healthy, situation as Situation, '').command).toBe(
    `quorate machine exec w1 -- mv ${path} ${path}.damaged`,
  );
});
