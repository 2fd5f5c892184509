// The operator approves what the control planes' script accepts, whatever address the API answers at.
import { afterEach, expect, it } from 'vitest';
import { servingCertificateSteps } from '../../../../src/change/certificates/serving-certificates.ts';
import { createFleet } from '../../../../src/machines/fleet.ts';
import { type FakeApi, startApi } from '../../../helpers/api/kube-server.ts';
import { recordingContext } from '../../../helpers/context.ts';
import { createFakeDriver } from '../../../helpers/fake-machines/driver.ts';
import { absentCluster } from '../../../helpers/observed.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';
import { makeToolbox } from '../../../helpers/toolbox.ts';

let api: FakeApi | undefined;
afterEach(() => api?.close());

it('approves the requests that the script names, and no others', async () => {
  const spec = makeSpec({ controlPlanes: 1, workers: 1 });
  const ctx = recordingContext();
  const approved: string[] = [];
  const signed = { conditions: [{ type: 'Approved', status: 'True' }], certificate: btoa('PEM') };
  api = await startApi(ctx, ({ method, path }) => {
    const name = /certificatesigningrequests\/([^/]+)\/approval$/.exec(path)?.[1];
    if (method === 'PUT' && name !== undefined) approved.push(name);
    const items = ['cp1', 'w1', 'stranger'].map((node) => ({
      metadata: { name: `csr-${node}` },
      spec: { username: `system:node:${node}` },
      status: approved.includes(`csr-${node}`) ? signed : {},
    }));
    return { body: name === undefined ? { kind: 'CertificateSigningRequestList', items } : items[0] };
  });
  const { kube } = api;
  const rules = [
    { when: ['sh'], answer: () => ({ stdout: approved.length === 0 ? 'csr-cp1\ncsr-w1\n' : '' }) },
    { when: ['openssl'], answer: () => ({ exitCode: approved.length === 2 ? 0 : 1 }) },
  ];
  const driver = createFakeDriver({ power: 'running', rules });
  const tools = { ...makeToolbox(spec, () => absentCluster(spec)), fleet: createFleet(spec, () => driver) };
  const [step] = servingCertificateSteps(spec, absentCluster(spec));
  await step?.run(ctx, { ...tools, kube: async () => kube, startingKube: async () => kube });
  expect(approved.sort()).toEqual(['csr-cp1', 'csr-w1']);
});
