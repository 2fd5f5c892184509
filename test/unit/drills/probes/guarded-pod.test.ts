// A pod that a NetworkPolicy protects: an API of the test, and ports of this host instead of NodePorts.
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterEach, expect, it } from 'vitest';
import {
  changePolicy,
  findPolicyTestPod,
  policySeries,
  preparePolicyTestPod,
} from '../../../../src/drills/probes/guarded-pod.ts';
import { createFleet } from '../../../../src/machines/fleet.ts';
import { type FakeApi, startApi } from '../../../helpers/api/kube-server.ts';
import { recordingContext } from '../../../helpers/context.ts';
import { createFakeDriver } from '../../../helpers/fake-machines/driver.ts';
import { makeMachine, makeSpec } from '../../../helpers/spec/spec.ts';

let api: FakeApi | undefined;
const servers: Server[] = [];
afterEach(async () => {
  for (const server of servers.splice(0)) server.close();
  await api?.close();
});

/** Answers `open` questions, and is silent from then on. */
async function port(open: number): Promise<{ readonly port: number; readonly asked: () => number }> {
  let asked = 0;
  const server = createServer((_request, response) => {
    asked += 1;
    if (asked <= open) response.end();
    else setTimeout(() => response.destroy(), 2_000).unref();
  });
  servers.push(server);
  await new Promise<void>((done) => server.listen(0, '127.0.0.1', done));
  return { port: (server.address() as AddressInfo).port, asked: () => asked };
}

const ENDLESS = Number.POSITIVE_INFINITY;

it('is ready once the policy is in force, which is tried through another node', async () => {
  const ctx = recordingContext();
  // Before the agent has compiled the policy, everything is open.
  const [allowed, old, forbidden] = await Promise.all([port(ENDLESS), port(ENDLESS), port(1)]);
  const pod = {
    metadata: { name: 'quorate-drill-guarded' },
    spec: { nodeName: 'w1' },
    status: { conditions: [{ type: 'Ready', status: 'True' }] },
  };
  const ports = Object.entries({ allowed, old, forbidden }).map(([name, { port: nodePort }]) => ({ name, nodePort }));
  api = await startApi(ctx, ({ method, path, body }) => {
    if (path === '/api/v1' || path.split('/').length === 4) return { body: resourcesOf(path) };
    if (method !== 'GET') return { body };
    return { body: path.includes('/services/') ? { spec: { ports } } : { items: [pod] } };
  });
  const { kube, requests } = api;
  const machines = [
    makeMachine({ name: 'w1', role: 'worker', address: '192.0.2.1' }),
    makeMachine({ name: 'w2', role: 'worker', address: '127.0.0.1' }),
  ];
  const spec = makeSpec({ overrides: { machines } });
  const driver = createFakeDriver();
  const tools = { fleet: createFleet(spec, () => driver), kube: async () => kube };
  await preparePolicyTestPod(ctx, tools, 'w1');
  expect([allowed.asked(), old.asked(), forbidden.asked()]).toEqual([2, 2, 2]);

  const found = (await findPolicyTestPod(kube)) ?? expect.fail('it runs');
  const series = policySeries(spec, found);
  const replies = await Promise.all(
    series.map(async ({ client }) => (await client.ask({ method: 'GET', path: '/' }, 500)).kind),
  );
  // A connection that is forbidden succeeds by its silence.
  expect(replies).toEqual(['answer', 'answer', 'answer']);
  for (const { client } of series) client.close();

  await changePolicy(ctx, tools);
  const policies = requests.filter(({ method, path }) => method === 'PATCH' && path.includes('/networkpolicies/'));
  const open = policies.map(({ body }) =>
    (body as Policy).spec.ingress.flatMap((rule) => rule.ports.map((one) => one.port)),
  );
  expect(open).toEqual([[8080, 8181], [8080]]);
});

interface Policy {
  readonly spec: { readonly ingress: readonly { readonly ports: readonly { readonly port: number }[] }[] };
}

/** What the client looks up before it applies an object. */
function resourcesOf(path: string) {
  const kinds = { configmaps: 'ConfigMap', pods: 'Pod', services: 'Service', networkpolicies: 'NetworkPolicy' };
  const resources = Object.entries(kinds).map(([name, kind]) => ({ name, kind, namespaced: true, verbs: ['patch'] }));
  return { kind: 'APIResourceList', groupVersion: path.replace(/^\/apis?\//, ''), resources };
}
