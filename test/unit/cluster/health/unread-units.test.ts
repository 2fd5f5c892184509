import { expect, it } from 'vitest';
import { resultOf } from '../../../../src/cluster/findings/condition.ts';
import { HEALTH_CONDITIONS } from '../../../../src/cluster/health/health.ts';
import { ownersUnits } from '../../../../src/cluster/health/owners-parts.ts';
import type { MachineFacts } from '../../../../src/node/facts/facts.ts';
import { healthyCluster } from '../../../helpers/observed.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';

const units = (state: string) => ({ 'kubelet.service': { active: false, enabled: false, activeSinceMs: 0, state } });

it.each([
  ['failed', { state: 'failed', detail: 'kubelet is failed on w1' }],
  ['unknown', { state: 'unknown', detail: 'not checked on w1' }],
])('the check of services, with a kubelet whose state is %s', async (state, result) => {
  const spec = makeSpec();
  const healthy = await healthyCluster(spec);
  const known = healthy.machines.w1?.facts as MachineFacts;
  const facts = { ...known, units: { ...known.units, ...units(state) } };
  const machines = { ...healthy.machines, w1: { name: 'w1', state: 'running' as const, facts } };
  const services = HEALTH_CONDITIONS.find(({ id }) => id === 'services');
  expect(resultOf(services ?? expect.fail(), spec, { ...healthy, machines })).toMatchObject(result);
});

it.each([
  ['failed', ['kubelet.service']],
  ['unknown', []],
])("an owner's kubelet whose state is %s needs a start of %j", (state, idle) => {
  const layout = { components: { kubelet: { unit: 'kubelet.service' } }, staticPods: { etcd: {} } };
  expect(ownersUnits({ layout, units: units(state), files: {} } as unknown as MachineFacts)).toEqual(idle);
});
