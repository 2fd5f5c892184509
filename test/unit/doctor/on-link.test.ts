// When a network stops `up`, and when it only causes a warning. test/machines/preflight.test.ts has real interfaces.
import { expect, it } from 'vitest';
import { parseInspection } from '../../../src/cluster/machines/inspect-host.ts';
import { machineProblems } from '../../../src/doctor/machines/index.ts';
import type { MachineFacts } from '../../../src/node/facts/facts.ts';
import type { ClusterSpec } from '../../../src/spec/types.ts';
import { ciliumNetworking, makeSpec } from '../../helpers/spec/spec.ts';
import { clusterWith, NEW_HOST } from './cluster-with.ts';

type Facts = Readonly<Record<string, Partial<MachineFacts>>>;
const spec = makeSpec({ driver: 'ssh', prefix: '192.0.2' });
const inNetwork = (cidr: string) => ({ interface: 'eth0', networks: [{ device: 'eth0', cidr }] });
const FAR = inNetwork('198.51.100.0/24');
const ADDED = { ...NEW_HOST, ...FAR };
const CLIENT = {
  servers: { '/etc/kubernetes/kubelet.conf': `https://${spec.endpoint.authority}` },
  served: [],
  pending: {},
};
const planes = (facts: Partial<MachineFacts>): Facts => ({ cp1: facts, cp2: facts, cp3: facts });

async function found(check: string, facts: Facts, edit: Partial<ClusterSpec> = {}, hasNodes = false): Promise<string> {
  const { machines, kube } = await clusterWith(spec, (name) => ({
    ...inNetwork('192.0.2.0/24'),
    endpoint: { ...CLIENT, served: name.startsWith('cp') ? [spec.endpoint.authority] : [] },
    ...facts[name],
  }));
  return machineProblems({ spec: { ...spec, ...edit }, observed: { machines, kube: hasNodes ? kube : undefined } })
    .flatMap(({ id, state, machines: names }) => (id === `machine-${check}` ? `${state} ${names}` : []))
    .join('; ');
}

it.each<[string, Facts, string, Partial<ClusterSpec>?, boolean?]>([
  ['a worker in another network', { w1: ADDED }, ''],
  ['an external load balancer', planes(ADDED), '', { loadBalancer: { type: 'external' } }],
  ['a new cluster', { ...planes(ADDED), w1: NEW_HOST, w2: NEW_HOST }, 'failed cp1,cp2,cp3'],
  ['an added load balancer', { cp3: ADDED }, 'failed cp3'],
  ['a node that becomes a load balancer', { cp3: { ...FAR, files: {}, endpoint: CLIENT } }, 'failed cp3'],
  ['a new endpoint', {}, 'failed cp1,cp2,cp3', { endpoint: { ...spec.endpoint, vip: '203.0.113.10' } }],
  ['a cluster that runs so', planes(FAR), 'warning cp1,cp2,cp3'],
  ['its replaced load balancer', { ...planes(FAR), cp3: ADDED }, 'warning cp1,cp2,cp3'],
  ['the loss of all its load balancers', planes(ADDED), 'warning cp1,cp2,cp3'],
  ['its deleted haproxy.cfg', planes({ ...FAR, endpoint: CLIENT }), 'warning cp1,cp2,cp3'],
  ['a reinstalled node', { cp3: ADDED }, 'warning cp3', {}, true],
])('the virtual IP and %s', async (...[, facts, expected, edit, hasNodes]) => {
  expect(await found('virtual-ip-network', facts, edit, hasNodes)).toBe(expected);
});

it.each([
  ['dmi\tsys_vendor\tAmazon EC2', 'failed AWS'],
  ['dmi\tsys_vendor\tXen\ndmi\tbios_version\t4.11.amazon', 'failed AWS'],
  ['dmi\tproduct_name\tGoogle Compute Engine', 'failed Google Cloud'],
  ['dmi\tchassis_asset_tag\t7783-7084-3265-9085-8269-3286-77', 'failed Azure'],
  ['dmi\tsys_vendor\tHetzner\ndmi\tproduct_name\tvServer', 'failed Hetzner Cloud'],
  ['dmi\tproduct_name\tOpenStack Nova', 'warning OpenStack'],
  ['dmi\tsys_vendor\tMicrosoft Corporation\ndmi\tproduct_name\tVirtual Machine', ''],
  ['dmi\tsys_vendor\tQEMU', ''],
])("a virtual IP on new hosts with %j counts only on the cloud's own adapter", async (dmi, expected) => {
  const hosts = await clusterWith(spec, () => ({ ...NEW_HOST, ...inNetwork('192.0.2.0/24'), addresses: [] }));
  const said = (adapter: string, edit: Partial<ClusterSpec> = {}) => {
    const inspection = parseInspection(`${dmi}\nadapter\t${adapter}\nlooked`);
    const machines = Object.fromEntries(Object.values(hosts.machines).map((one) => [one.name, { ...one, inspection }]));
    return machineProblems({ spec: { ...spec, ...edit }, observed: { machines } })
      .filter(({ id }) => id === 'machine-virtual-ip-network')
      .map(({ state, evidence }) => `${state} ${/cp3 runs on ([^,]+)/.exec(evidence)?.[1]}`)
      .join();
  };
  expect(said('eth0')).toBe(expected);
  expect([said('ens5'), said('eth0', { loadBalancer: { type: 'external' } })]).toEqual(['', '']);
});

it('a range for Services has to lie in the network whole', async () => {
  const facts = { w1: inNetwork('192.0.2.0/25') };
  expect(await found('service-addresses', facts, { services: { addresses: ['192.0.2.100-192.0.2.120'] } })).toBe('');
  expect(await found('service-addresses', facts, { services: { addresses: ['192.0.2.100-192.0.2.130'] } })).toBe(
    'warning w1',
  );
});

it.each([
  ['native', 'warning w1'],
  ['tunnel', ''],
] as const)('a node behind a router, with routing: %s', async (routing, expected) => {
  expect(await found('native-routing', { w1: FAR }, { networking: ciliumNetworking({ routing }) })).toBe(expected);
});
