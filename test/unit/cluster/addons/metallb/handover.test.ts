// What health and diagnose say while an address moves from one speaker to another.
import { expect, it, vi } from 'vitest';
import type { AddonCheckInput, AddonCheckResult } from '../../../../../src/cluster/addons/checks/check.ts';
import { announceAddresses } from '../../../../../src/cluster/addons/metallb/addresses.ts';
import { readNodes } from '../../../../../src/cluster/observe/read-kube.ts';
import { skipPauses } from '../../../../helpers/system/pauses.ts';
import { NODES, Scene, specWith } from './scene.ts';

skipPauses();

const SERVICES = ['db', 'web'];
const metadataOf = (name: string): object => ({
  namespace: 'shop',
  name,
  creationTimestamp: new Date(0),
  labels: { 'kubernetes.io/service-name': name },
});

/** `announcedAt`: the Services that have a status, at each look. */
async function check(announcedAt: (look: number) => readonly string[]): Promise<AddonCheckResult> {
  const { ctx, api, tools } = new Scene(specWith(undefined));
  const services = SERVICES.map((name, index) => ({
    metadata: metadataOf(name),
    spec: { type: 'LoadBalancer' },
    status: { loadBalancer: { ingress: [{ ip: `198.51.100.${index + 1}` }] } },
  }));
  api.objects.set('Service', services);
  api.objects.set(
    'EndpointSlice',
    SERVICES.map((name) => ({ metadata: metadataOf(name), endpoints: [{ conditions: { ready: true } }] })),
  );
  const takenAtMs = Date.now();
  let looks = 0;
  api.onRequest = (line) => {
    if (!line.endsWith('/servicel2statuses')) return;
    const statuses = announcedAt(looks++).map((serviceName) => ({
      metadata: { namespace: 'metallb-system' },
      status: { node: 'w1', serviceNamespace: 'shop', serviceName },
    }));
    api.objects.set('ServiceL2Status', statuses);
  };
  const kube = api.client(ctx);
  const input = {
    ctx,
    fleet: tools.fleet,
    kube,
    observed: { takenAtMs, machines: Object.fromEntries(NODES.map((node) => [node, { facts: {} }])) },
    seen: { nodes: await readNodes(kube) },
  };
  return announceAddresses.run(input as unknown as AddonCheckInput);
}

it('blames no speaker for an address that is on its way to another node', async () => {
  const result = await check((look) => (look < 3 ? ['web'] : SERVICES));
  expect(result).toMatchObject({ summary: '2 of 2 Services', problems: [] });
});

it('blames no speaker if one address moves after another', async () => {
  expect((await check((look) => (look < 2 ? ['web'] : ['db']))).problems).toEqual([]);
});

it('reports an address that no speaker takes', async () => {
  const { summary, problems } = await check(() => ['web']);
  expect(summary).toBe('1 of 2 Services');
  expect(problems.map(({ found }) => found)).toEqual([expect.stringMatching(/^no node announces shop\/db \(/)]);
});

it('looks only once if every address is announced', async () => {
  const announced = vi.fn(() => SERVICES);
  await check(announced);
  expect(announced).toHaveBeenCalledOnce();
});
