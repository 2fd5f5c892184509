import { expect, it } from 'vitest';
import { refuseChangesWithoutApi } from '../../../../../src/change/engine/guards/repair.ts';
import type { Observed } from '../../../../../src/cluster/observed.ts';
import { API_DOWN, healthyCluster } from '../../../../helpers/observed.ts';
import { makeSpec } from '../../../../helpers/spec/spec.ts';

it('without the API, the previous version resumes a rollback, and starts none', async () => {
  const spec = makeSpec();
  const seen = await healthyCluster(spec);
  const check = (more: object) => () => {
    const known = { ...seen, kube: { ...seen.kube, record: { ...seen.kube?.record, ...more } } } as Observed;
    refuseChangesWithoutApi({ ...spec, kubernetesVersion: 'v1.36.1' }, { ...seen, kube: API_DOWN }, known);
  };
  expect(check({ previousVersion: 'v1.36.1' })).toThrow('cannot change during a repair');
  expect(check({ rollingBackTo: 'v1.36.1' })).not.toThrow();
});
