// What an omitted field means: in cluster.yaml, in a stored copy, and in the file of an adopted cluster.
import { describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { CHANGED_DEFAULTS } from '../../../src/spec/changed-defaults.ts';
import { clusterFileText } from '../../../src/spec/export.ts';
import { parseSpec } from '../../../src/spec/load.ts';
import { pathOfField, storedValuesOf, withFields } from '../../../src/spec/omitted-fields.ts';
import { migrateStoredFile } from '../../../src/spec/stored-file.ts';
import { ownValue } from '../../../src/spec/yaml/values.ts';
import { bareFile, CONTROL_PLANES } from '../../helpers/spec/bare-file.ts';
import stored from '../repo/released/stored-dc66ef3c.json' with { type: 'json' };

const specOf = (file: object) => parseSpec(JSON.stringify(file)).spec;
const FORMER = storedValuesOf({});

/** What `quorate init` of ee2e4749 wrote besides the machines and the endpoint. */
const releasedInit = (driver: 'local' | 'ssh', hasWorkers: boolean) => ({
  certSANs: ['localhost', '127.0.0.1'],
  networking: {
    podSubnet: '10.42.0.0/16',
    serviceSubnet: '10.43.0.0/16',
    dnsDomain: 'cluster.local',
    // The production guide passed --cni cilium.
    cni: driver === 'ssh' ? 'cilium' : 'flannel',
  },
  loadBalancer: { type: 'haproxy', nodeLocal: true },
  etcd: { topology: 'stacked', snapshots: { schedule: '0 */6 * * *', retention: '7d' } },
  failover: 'default',
  applicationFailover: 'fast',
  monitoring: { enabled: false },
  fencing: { unhealthy: { diskStalled: '1m', notReady: '5m' } },
  services: { addresses: driver === 'ssh' ? [] : ['10.87.0.200-10.87.0.249'] },
  storage: { local: driver === 'local', keepDeleted: '1d' },
  gateway: false,
  versions: { runc: 'v1.5.4' },
  security: { podSecurity: { enforce: 'baseline' }, longLivedTokens: false },
  kubelet: { seccompDefault: true, podPidsLimit: 4096 },
  allowSchedulingOnControlPlanes: !hasWorkers,
});

describe.each(['local', 'ssh'] as const)('a file that names only its %s machines and the endpoint', (driver) => {
  it.each([true, false])('is the cluster of the released init; workers: %s', (hasWorkers) => {
    const machines = hasWorkers ? undefined : CONTROL_PLANES;
    const { spec, warnings } = parseSpec(JSON.stringify(bareFile(driver, {}, machines)));
    expect(spec).toEqual(specOf(bareFile(driver, releasedInit(driver, hasWorkers), machines)));
    expect(warnings).toEqual([]);
  });

  it('has none of these settings with the lines that keep the former values', () => {
    const spec = specOf(withFields(bareFile(driver), FORMER));
    const { networking, loadBalancer, machines, ...rest } = spec;
    expect([networking.cni, loadBalancer]).toEqual(['flannel', { type: 'haproxy' }]);
    for (const field of ['versions', 'applicationFailover', 'fencing', 'security', 'kubelet', 'services', 'storage'])
      expect(rest).not.toHaveProperty(field);
    expect(machines.filter(({ eviction }) => eviction)).toEqual([]);
  });

  it.each(CHANGED_DEFAULTS)('keeps the former $field with one line, also in its stored copy', ({ field, former }) => {
    const spec = specOf(withFields(bareFile(driver), { [field]: former }));
    const copy = clusterFileText(spec);
    expect(ownValue(parse(copy), pathOfField(field))).toEqual(former);
    expect(parseSpec(copy).spec).toEqual(spec);
  });

  it('is stored with every value, so that the migration adds none', () => {
    const copy = clusterFileText(specOf(bareFile(driver)));
    for (const { field } of CHANGED_DEFAULTS) expect(ownValue(parse(copy), pathOfField(field)), field).toBeDefined();
    expect(migrateStoredFile(copy)).toBe(copy);
  });
});

describe('a default yields to what the file says', () => {
  const podSecurity = { name: 'PodSecurity', configuration: { exemptions: { namespaces: ['kube-system'] } } };
  const grace = { extraArgs: { 'node-monitor-grace-period': '40s' } };
  const extended = { extraArgs: { 'service-account-extend-token-expiration': true } };
  it.each([
    ['applicationFailover', 'ssh', { controllerManager: grace }],
    ['applicationFailover', 'ssh', { kubelet: { nodeLeaseDurationSeconds: 120 } }],
    ['applicationFailover', 'ssh', { loadBalancer: { nodeLocal: false } }],
    ['security.podSecurity', 'ssh', { apiServer: { admission: { plugins: [podSecurity] } } }],
    ['security.podSecurity', 'ssh', { apiServer: { extraArgs: { 'disable-admission-plugins': 'PodSecurity' } } }],
    ['security.longLivedTokens', 'ssh', { apiServer: extended }],
    ['networking.cni', 'ssh', { hostSysctls: [{ values: { 'net.ipv4.conf.all.rp_filter': 2 } }] }],
    ['services.addresses', 'local', { controlPlaneEndpoint: '10.87.0.200' }],
    ['services.addresses', 'local', { previousEndpoints: ['10.87.0.249:6443'] }],
    ['services.addresses', 'local', { addons: [{ name: 'metallb', chart: './metallb' }] }],
    ['storage.local', 'local', { addons: [{ name: 'volumes', chart: './local-path-provisioner' }] }],
  ] as const)('%s, on %s machines with %j', (field, driver, fields) => {
    const file = bareFile(driver, fields);
    const [now, before] = [file, withFields(file, FORMER)].map((one) => parseSpec(JSON.stringify(one)));
    expect(storedValuesOf(parse(clusterFileText(now?.spec ?? expect.fail())))[field]).toEqual(FORMER[field]);
    expect(now?.warnings.map(({ message }) => message)).toEqual(before?.warnings.map(({ message }) => message));
  });

  it('on local machines where no pod of an add-on could run', () => {
    const spec = specOf(bareFile('local', { allowSchedulingOnControlPlanes: false }, CONTROL_PLANES));
    expect([spec.services, spec.storage]).toEqual([undefined, undefined]);
  });

  it.each([{ cni: 'none' }, { cni: 'cilium', cilium: { kubeProxyReplacement: true } }])(
    'and adds no warning for the pod network %j',
    (networking) => {
      expect(parseSpec(JSON.stringify(bareFile('ssh', { networking }))).warnings).toEqual([]);
    },
  );
});

it.each([
  ['192.0.2.7', 'write: 192.0.2.7/32'],
  ['192.0.2.7/24', 'write: 192.0.2.0/24'],
  ['2001:DB8::1/64', 'write: 2001:db8::/64'],
  ['192.0.2.0/24 accept', 'write a network as ADDRESS/LENGTH'],
  ['2001:db8::/1e1', 'write a network as ADDRESS/LENGTH'],
])('allowedSources refuses %s', (network, fix) => {
  expect(() => specOf(bareFile('ssh', { networking: { allowedSources: [network] } }))).toThrow(fix);
});

describe('a stored copy of an earlier version', () => {
  const first = JSON.stringify(bareFile('ssh', { networking: { podSubnet: '10.42.0.0/16' } }), null, 2);

  it.each([
    ['without any of the fields', first],
    ['of dc66ef3c', stored.clusterFile],
    [
      'from before nodeLocal followed applicationFailover',
      JSON.stringify(bareFile('ssh', { applicationFailover: 'fast' })),
    ],
  ])('%s keeps its values, and gets no default', (_what, text) => {
    const written = parse(text);
    const migrated = migrateStoredFile(text);
    expect(parse(migrated)).toMatchObject(written);
    const again = parse(clusterFileText(parseSpec(migrated).spec));
    for (const { field, former } of CHANGED_DEFAULTS)
      expect(ownValue(again, pathOfField(field)), field).toEqual(ownValue(written, pathOfField(field)) ?? former);
    expect(migrateStoredFile(migrated)).toBe(migrated);
  });
});

it('an adopted cluster gets no default, in its file and in its copy', () => {
  const adopted = { level: 'manage', id: '0b8f3a52-5f0e-4c5b-9a55-0d5f4c1f2a10', ca: `sha256:${'ab'.repeat(32)}` };
  const file = bareFile('ssh', { adopted, loadBalancer: { type: 'external' } }, CONTROL_PLANES);
  const spec = specOf(file);
  for (const field of ['versions', 'applicationFailover', 'fencing', 'security', 'kubelet'])
    expect(spec).not.toHaveProperty(field);
  expect([spec.networking.cni, spec.loadBalancer.nodeLocal]).toEqual(['none', undefined]);
  const copy = clusterFileText(spec);
  expect(migrateStoredFile(copy)).toBe(copy);
  expect(parseSpec(copy).spec).toEqual(spec);
});
