// The files of test clusters. Each is what `quorate init` writes, and names only what differs.
import { mkdirSync, renameSync, writeFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { parseDocument } from 'yaml';
import { type InitOptions, renderClusterYaml } from '../../src/spec/init.ts';
import { isMap } from '../../src/spec/values.ts';
import { PREVIOUS_MINOR } from './versions.ts';

/** Fields of `spec`. Maps are merged, and `undefined` removes a field. */
export type Differences = Readonly<Record<string, unknown>>;

/** Workers are named w1, w2 and so on. */
export function fromInit(options: InitOptions, differences: Differences = {}): string {
  const document = parseDocument(renderClusterYaml(options).replaceAll('{ name: worker', '{ name: w'));
  const merge = (path: readonly string[], value: unknown): void => {
    if (value === undefined) document.deleteIn(path);
    else if (!isMap(value) || !document.hasIn(path)) document.setIn(path, document.createNode(value));
    else for (const [field, inner] of Object.entries(value)) merge([...path, field], inner);
  };
  merge(['spec'], differences);
  return document.toString({ lineWidth: 0 });
}

const local = (role: string, name: string, more: object = {}) => ({ name, role, local: {}, ...more });
const only = (memory: string) => ({ machines: [local('control-plane', 'cp1', { local: { memory } })] });
const SMALL = { controlPlanes: 1, workers: 1 };
const ALONE = { controlPlanes: 1, workers: 0 };
const NO_WORKERS = { workers: 0 };
const ON_CONTROL_PLANES = { allowSchedulingOnControlPlanes: true };
/** MetalLB and the provisioner would need more images, or a worker. */
const NO_APPLICATIONS = { services: { addresses: [] }, storage: { local: false } };

/** By name: the subnet, other options of `init`, and what differs. */
const CLUSTERS = {
  main: ['10.88.0'],
  life: ['10.88.1'],
  e2e: ['10.89.0'],
  conformance: ['10.172.0'],
  'debian-13': ['10.88.13'],
  ccm: ['10.171.0', NO_WORKERS, { ...ON_CONTROL_PLANES, ...NO_APPLICATIONS }],
  'e2e-ext': [
    '10.94.0',
    { ...ALONE, loadBalancer: 'nginx' },
    {
      ...NO_APPLICATIONS,
      etcd: { topology: 'external' },
      machines: [
        ...['etcd1', 'etcd2', 'etcd3'].map((name) => local('etcd', name)),
        ...['lb1', 'lb2'].map((name) => local('loadbalancer', name)),
        local('control-plane', 'cp1'),
      ],
    },
  ],
  'e2e-fips': ['10.140.0', ALONE, { ...NO_APPLICATIONS, ...only('4GiB'), fips: true }],
  'e2e-large': ['10.92.0', ALONE, { ...NO_APPLICATIONS, ...only('8GiB') }],
  'e2e-online': ['10.143.0', ALONE, { ...NO_APPLICATIONS, ...only('4GiB') }],
  jobs: [
    '10.166.0',
    { controlPlanes: 1 },
    {
      gateway: true,
      traefik: { extraArgs: { 'entryPoints.web.transport.respondingTimeouts.readTimeout': '3s' } },
      monitoring: { enabled: true },
    },
  ],
  kill: ['10.91.0', SMALL],
  objects: ['10.171.0', { ...SMALL, kubernetesVersion: PREVIOUS_MINOR }],
  patches: ['10.177.0', NO_WORKERS, { ...ON_CONTROL_PLANES, versions: undefined }],
  policies: ['10.99.0', { controlPlanes: 1, cni: 'cilium' }],
  prediction: ['10.147.0'],
  promote: ['10.170.0', { controlPlanes: 1 }],
  reb: ['10.159.0', {}, { gateway: true }],
  rotate: ['10.88.94', process.env.QUORATE_TEST_SMALL ? SMALL : {}],
} as const satisfies Record<string, readonly [string, InitOptions?, Differences?]>;

export type ClusterName = keyof typeof CLUSTERS;

/** What differs in each machine's line. */
const MACHINES: Partial<Record<ClusterName, (text: string) => string>> = {
  'debian-13': (text) => text.replaceAll('local: {}', 'local: { os: debian-13 }'),
  ccm: (text) => text.replaceAll('zone: ', 'zone: eu-central-1'),
};

/** Writes the file below coverage/clusters, and returns its path. */
export function clusterFile(name: ClusterName): string {
  const [subnet, options = {}, differences = {}]: readonly [string, InitOptions?, Differences?] = CLUSTERS[name];
  const text = fromInit({ ...options, name, subnet: `${subnet}.0/24` }, differences);
  const directory = resolve('coverage/clusters');
  const [path, temporary] = [`${directory}/${name}.yaml`, `${directory}/.${name}.${crypto.randomUUID()}`];
  mkdirSync(directory, { recursive: true });
  // Other test processes may be reading it.
  writeFileSync(temporary, MACHINES[name]?.(text) ?? text);
  renameSync(temporary, path);
  return path;
}
