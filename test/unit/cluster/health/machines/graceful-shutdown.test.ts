import { expect, it } from 'vitest';
import { noteOf } from '../../../../../src/cluster/findings/views.ts';
import { shutdownNotes } from '../../../../../src/cluster/health/machines/graceful-shutdown.ts';
import { parseNextBoot } from '../../../../../src/cluster/machines/next-boot.ts';
import { healthyCluster } from '../../../../helpers/observed.ts';
import { makeSpec } from '../../../../helpers/spec/spec.ts';

const spec = makeSpec();
const healthy = await healthyCluster(spec);

it.each([
  [100_000_000, {}, []],
  [30_000_000, {}, [expect.stringContaining("w1: logind's InhibitDelayMaxSec is shorter")]],
  [0, {}, [expect.stringContaining('w1: the kubelet has no inhibitor lock')]],
  [0, { shutdownGracePeriod: '0s' }, []],
])('compares a delay of %i microseconds with the settings %j', (delay, kubelet, texts) => {
  const boot = parseNextBoot(`boot\tinhibited\t${delay}\nboot\tcomplete`);
  const machines = { ...healthy.machines, w1: { name: 'w1', state: 'running', boot } as const };
  expect(
    shutdownNotes({ ...spec, kubelet }, { ...healthy, machines })
      .map(noteOf)
      .map(({ text }) => text),
  ).toEqual(texts);
});

it.each([
  [70, 0],
  [30, 1],
])('with the 70 s of an earlier release, a delay of %i s gives %i notes', async (seconds, notes) => {
  const earlier = await healthyCluster({ ...spec, kubelet: { shutdownGracePeriod: '70s' } });
  const boot = parseNextBoot(`boot\tinhibited\t${seconds * 1_000_000}\nboot\tcomplete`);
  const w1 = { name: 'w1', state: 'running', facts: earlier.machines.w1?.facts, boot } as const;
  expect(shutdownNotes(spec, { ...healthy, machines: { ...healthy.machines, w1 } }).map(noteOf)).toHaveLength(notes);
});
