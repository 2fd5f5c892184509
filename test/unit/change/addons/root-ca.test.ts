import { beforeAll, expect, it } from 'vitest';
import { rootCaSteps } from '../../../../src/change/addons/root-ca.ts';
import type { Toolbox } from '../../../../src/change/plan/toolbox.ts';
import { silentContext } from '../../../../src/core/context.ts';
import { type ApiRequest, startApi } from '../../../helpers/api/kube-server.ts';
import { type HealthyFleet, healthyFleet } from '../../../helpers/observed.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';
import { skipPauses } from '../../../helpers/system/pauses.ts';

skipPauses();

const spec = makeSpec();
const ctx = silentContext();
let healthy: HealthyFleet;
beforeAll(async () => {
  healthy = await healthyFleet(spec, Date.now());
});

/** Runs the step in a new cluster whose API first responds with these statuses. */
async function requestsWith(...statuses: number[]): Promise<readonly ApiRequest[]> {
  const { kube: _, ...observed } = healthy.observed;
  const api = await startApi(ctx, () => ({ status: statuses.shift() ?? 201, body: {} }));
  const tools = { startingKube: async () => api.kube } as unknown as Toolbox;
  try {
    for (const step of rootCaSteps(spec, observed)) await step.run(ctx, tools);
    return api.requests;
  } finally {
    await api.close();
  }
}

it('creates the CA bundle for the pods of kube-proxy and flannel', async () => {
  const data = { 'ca.crt': healthy.material.cas.ca.certificate };
  expect(await requestsWith()).toMatchObject(
    ['kube-system', 'kube-flannel'].map((namespace) => ({
      path: `/api/v1/namespaces/${namespace}/configmaps`,
      body: { metadata: { name: 'kube-root-ca.crt' }, data },
    })),
  );
});

it('repeats a refused request, and never overwrites a bundle', async () => {
  expect((await requestsWith(403, 409, 409)).map(({ method }) => method)).toEqual(['POST', 'POST', 'POST']);
});

it('plans nothing for an existing cluster', () => {
  expect(rootCaSteps(spec, healthy.observed)).toEqual([]);
});
