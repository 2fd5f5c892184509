// The files of test clusters. Each is what `quorate init` writes, and names only what differs.
import { mkdirSync, renameSync, writeFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { parseDocument } from 'yaml';
import { type InitOptions, renderClusterYaml } from '../../src/spec/init.ts';
import { isMap } from '../../src/spec/yaml/values.ts';
import { PREVIOUS_MINOR, PREVIOUS_PATCH } from './versions.ts';

/** Some tests then get a cheaper cluster, and no result is recorded. */
export const IS_SLOW_HOST: boolean = Boolean(process.env.QUORATE_TEST_SMALL);

/** A machine as `init` writes it. */
export interface Machine {
  readonly name: string;
  readonly role: string;
  readonly zone: string;
  readonly address: string;
}

/** Fields of `spec`. Maps are merged, and `undefined` removes a field. */
export interface Differences {
  readonly [field: string]: unknown;
  /** Other machines, or what differs in each. */
  readonly machines?: readonly object[] | ((machine: Machine) => object | undefined);
}

/** Workers are named w1, w2 and so on. Later differences win. */
export function fromInit(options: InitOptions, ...differences: readonly Differences[]): string {
  // Hosts get zones as local machines do. Tests read `address`, and some give ssh.host a name.
  const text = renderClusterYaml(options).replace(
    /(\d+), (role: \S+) (ssh: \{ host: (\S+))/g,
    (_, number, role, ssh, host) => `${number}, ${role} zone: ${'abc'[(number - 1) % 3]}, address: ${host}, ${ssh}`,
  );
  const document = parseDocument(text.replaceAll('{ name: worker', '{ name: w'));
  const merge = (path: readonly (string | number)[], value: unknown): void => {
    if (value === undefined) {
      if (document.hasIn(path)) document.deleteIn(path);
    } else if (typeof value === 'function') {
      const machines: readonly Machine[] = document.toJS().spec.machines;
      // From the end, because a removal moves the later ones.
      for (const [index, machine] of [...machines.entries()].reverse()) merge([...path, index], value(machine));
    } else if (!isMap(value) || !document.hasIn(path))
      document.setIn(path, document.createNode(value, { aliasDuplicateObjects: false }));
    else for (const [field, inner] of Object.entries(value)) merge([...path, field], inner);
  };
  for (const fields of differences) merge(['spec'], fields);
  return document.toString({ lineWidth: 0 });
}

const local = (role: string, name: string, more: object = {}) => ({ name, role, local: {}, ...more });
const only = (memory: string) => ({ machines: [local('control-plane', 'cp1', { local: { memory } })] });
const SMALL = { controlPlanes: 1, workers: 1 };
const ALONE = { controlPlanes: 1, workers: 0 };
const NO_WORKERS = { workers: 0 };
/** MetalLB and the provisioner would need more images, or a worker. */
const NO_APPLICATIONS = { services: { addresses: [] }, storage: { local: false } };
const withApplications = (subnet: string) => ({
  services: { addresses: [`${subnet}.200-${subnet}.249`] },
  storage: { local: true },
});
const LOW_DISK_THRESHOLDS = { kubelet: { evictionHard: { 'nodefs.available': '1Gi', 'imagefs.available': '1Gi' } } };
const DUAL_STACK = { networking: { podSubnet: '10.42.0.0/16,fd42::/56', serviceSubnet: '10.43.0.0/16,fd43::/112' } };
/** All hosts share the CPUs of this one, and Cilium takes most of them. */
const SSH = { driver: 'ssh', cni: 'flannel' } as const;
const BEHIND_BALANCER = { ...SSH, loadBalancer: 'external' } as const;

/** By name: the subnet, other options of `init`, and what differs. */
const CLUSTERS = {
  main: ['10.88.0'],
  e2e: ['10.89.0'],
  // The defaults of hosts over SSH, on local machines.
  conformance: ['10.172.0', { cni: 'cilium', kubernetesVersion: PREVIOUS_MINOR }, NO_APPLICATIONS],
  'debian-13': ['10.88.13', {}, { machines: () => ({ local: { os: 'debian-13' } }) }],
  ccm: ['10.171.0', NO_WORKERS, { ...NO_APPLICATIONS, machines: ({ zone }) => ({ zone: `eu-central-1${zone}` }) }],
  corrections: ['10.173.0', SMALL, NO_APPLICATIONS],
  dual: ['10.160.0', { controlPlanes: 1 }, DUAL_STACK],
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
  'e2e-large': ['10.92.0', ALONE, { ...NO_APPLICATIONS, ...only('8GiB'), etcd: { memoryLimit: '2Gi' } }],
  'e2e-memory': ['10.193.0', ALONE, { ...NO_APPLICATIONS, ...only('8GiB') }],
  'e2e-node-local': [
    '10.93.24',
    { ...SMALL, loadBalancer: 'nginx', cni: 'cilium' },
    { networking: { cilium: { kubeProxyReplacement: true } } },
  ],
  'e2e-online': ['10.143.0', { ...ALONE, cni: 'cilium' }, { ...NO_APPLICATIONS, ...only('4GiB') }],
  'e2e-page': ['10.88.95', { workers: 1 }, { ...NO_APPLICATIONS, allowSchedulingOnControlPlanes: true }],
  // Its pod network and its volumes come from the add-ons under test.
  helm: ['10.158.0', { ...ALONE, cni: 'none' }, NO_APPLICATIONS],
  'host-files': ['10.174.0', SMALL, NO_APPLICATIONS],
  interrupted: ['10.88.96', { controlPlanes: 1, kubernetesVersion: PREVIOUS_PATCH }, { services: { addresses: [] } }],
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
  leaks: ['10.184.0', SMALL, { ...DUAL_STACK, ...withApplications('10.184.0'), allowSchedulingOnControlPlanes: true }],
  'mesh-east': ['10.181.0', { ...ALONE, cni: 'cilium' }],
  'mesh-west': ['10.182.0', { ...ALONE, cni: 'cilium' }],
  objects: ['10.171.0', { ...SMALL, kubernetesVersion: PREVIOUS_MINOR }],
  patches: ['10.177.0', NO_WORKERS, { versions: { runc: 'v1.5.2' } }],
  policies: ['10.99.0', { controlPlanes: 1, cni: 'cilium' }],
  prediction: ['10.147.0'],
  promote: ['10.170.0', { controlPlanes: 1 }],
  reb: ['10.159.0', {}, { gateway: true }],
  revocations: ['10.88.78', SMALL, NO_APPLICATIONS],
  rotate: ['10.88.94', IS_SLOW_HOST ? SMALL : {}],
  // The test replaces the file with that of a released `init`.
  takeover: ['10.88.4', { ...NO_WORKERS, cni: 'cilium' }],

  // Over SSH.
  // Only for the artifacts on its hosts.
  'bare-file': ['10.93.61', { ...SSH, ...SMALL }],
  'ct-transfers': ['10.88.30', { ...SSH, controlPlanes: 1 }],
  'e2e-bgp': [
    '10.93.51',
    { ...SSH, controlPlanes: 1, loadBalancer: 'none' },
    { controlPlaneEndpoint: 'api.bgp.test', certSANs: [], gateway: true, allowSchedulingOnControlPlanes: true },
  ],
  'e2e-cilium': [
    '10.93.1',
    { ...SSH, ...SMALL, cni: 'cilium' },
    { networking: { cilium: { kubeProxyReplacement: true, routing: 'native' } } },
  ],
  'e2e-cut-off': ['10.93.44', { ...SSH, controlPlanes: 1, cni: 'flannel' }],
  'e2e-external-balancer': [
    '10.84.0',
    { ...BEHIND_BALANCER, ...NO_WORKERS },
    { controlPlaneEndpoint: '10.84.0.41:6443' },
  ],
  'e2e-fast-fence': ['10.93.46', SSH, { storage: { local: true } }],
  'e2e-fence': ['10.93.42', { ...SSH, controlPlanes: 1 }],
  'e2e-move': ['10.93.31', { ...SSH, workers: 1 }],
  'e2e-offline': ['10.93.2', { ...SSH, ...SMALL, kubernetesVersion: PREVIOUS_MINOR }, { storage: { local: true } }],
  'e2e-rewind': ['10.93.43', SSH, { storage: { local: true } }],
  'e2e-volumes': ['10.93.45', { ...SSH, controlPlanes: 1, cni: 'flannel' }, { storage: { local: true } }],
  'e2e-transfers': ['10.93.72', { ...SSH, workers: 1, kubernetesVersion: PREVIOUS_MINOR }],
  'e2e-ssh': ['10.93.0', { ...SSH, workers: 1 }],
  'e2e-same-name': ['10.93.61', { ...SSH, ...ALONE }],
  'e2e-subnets': [
    '10.93.21',
    { ...SSH, loadBalancer: 'none' },
    { controlPlaneEndpoint: 'api.subnets.test', certSANs: [] },
  ],
  'e2e-terraform': [
    '10.95.0',
    { ...BEHIND_BALANCER, workers: 1 },
    { controlPlaneEndpoint: '10.95.0.41:6443', loadBalancer: { preferLocal: true } },
  ],
  life: [
    '10.88.1',
    { ...SSH, ...NO_WORKERS, cni: 'cilium', kubernetesVersion: PREVIOUS_PATCH },
    {
      services: { addresses: ['10.88.1.200-10.88.1.249'] },
      gateway: true,
      security: { networkPolicy: { default: 'deny' } },
      hostFiles: [{ path: '/etc/site/token', content: 'open-sesame\n', mode: '0640', owner: 'root:adm' }],
      hostSysctls: [{ values: { 'net.core.somaxconn': 8192 } }],
    },
  ],
  operations: ['10.88.3', SSH, { ...withApplications('10.88.3'), monitoring: { enabled: !IS_SLOW_HOST } }],
  power: ['10.88.2', { ...SSH, workers: 1, kubernetesVersion: PREVIOUS_PATCH }, withApplications('10.88.2')],
  pipeline: ['10.93.71', { ...SSH, ...SMALL }],
  portable: [
    '10.161.0',
    { ...SSH, ...SMALL },
    {
      ...DUAL_STACK,
      ...LOW_DISK_THRESHOLDS,
      machines: ({ address }) => ({ address6: `fd00:161::${address.slice(-2)}` }),
    },
  ],
  'tested-set': ['10.93.14', { ...ALONE, cni: 'cilium', kubernetesVersion: PREVIOUS_MINOR }, NO_APPLICATIONS],
  unfit: ['10.93.41', { ...SSH, ...ALONE }],
  'vm-balancer': ['10.93.13', { ...SSH, ...ALONE, loadBalancers: 1 }, { ...LOW_DISK_THRESHOLDS, timeFactor: 10 }],
  'vm-cilium': [
    '10.93.8',
    { ...SSH, ...SMALL, cni: 'cilium', kubernetesVersion: PREVIOUS_MINOR },
    {
      ...LOW_DISK_THRESHOLDS,
      timeFactor: 10,
      services: { addresses: ['10.93.8.200-10.93.8.209'] },
      gateway: true,
      allowSchedulingOnControlPlanes: true,
      applicationFailover: 'fast',
      // The worker's heartbeats follow its slow clock.
      controllerManager: { extraArgs: { 'node-monitor-grace-period': '10m' } },
    },
  ],
  'vm-single': ['172.29.79', { ...SSH, ...ALONE }, LOW_DISK_THRESHOLDS],
  'vm-worker': ['10.93.7', { ...SSH, ...SMALL }, { ...LOW_DISK_THRESHOLDS, timeFactor: 10 }],
} as const satisfies Record<string, readonly [string, InitOptions?, Differences?]>;

export type ClusterName = keyof typeof CLUSTERS;

export const CLUSTER_NAMES = Object.keys(CLUSTERS) as readonly ClusterName[];

/** With what a test changes in it. */
export function clusterYaml(name: ClusterName, ...changes: readonly Differences[]): string {
  const [subnet, options = {}, differences = {}]: readonly [string, InitOptions?, Differences?] = CLUSTERS[name];
  return fromInit({ ...options, name, subnet: `${subnet}.0/24` }, differences, ...changes);
}

/** Writes the file below coverage/clusters, and returns its path. */
export function clusterFile(name: ClusterName, ...changes: readonly Differences[]): string {
  const directory = resolve('coverage/clusters');
  const [path, temporary] = [`${directory}/${name}.yaml`, `${directory}/.${name}.${crypto.randomUUID()}`];
  mkdirSync(directory, { recursive: true });
  // Other test processes may be reading it.
  writeFileSync(temporary, clusterYaml(name, ...changes));
  renameSync(temporary, path);
  return path;
}
