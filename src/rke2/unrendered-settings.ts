// Settings of cluster.yaml that the rendered RKE2 files do not cover.

import { MEMORY_LIMITS } from '../node/control-plane/memory-limits.ts';
import { DEFAULTS } from '../spec/defaults.ts';
import { machine as machineSchema } from '../spec/schema/machine.ts';
import { fieldsWith, type NotedField } from '../spec/schema/notes.ts';
import { specSchema } from '../spec/schema.ts';
import type { ClusterSpec } from '../spec/types.ts';
import { ownValue } from '../spec/yaml/values.ts';

export interface UnrenderedSetting {
  /** Path below spec in cluster.yaml. */
  readonly setting: string;
  /** Where to configure the setting in RKE2. */
  readonly instead: string;
}

type IsSet = (spec: ClusterSpec) => boolean;

/** For the fields with the note `rke2: 'combined'`. */
const COMBINED: readonly (UnrenderedSetting & { readonly isSet: IsSet })[] = [
  {
    setting: 'apiServer',
    instead: 'kube-apiserver-arg and kube-apiserver-extra-mount (extraArgs are already in the rendered files)',
    isSet: ({ apiServer }) => hasMoreThanArgs(apiServer),
  },
  {
    setting: 'controllerManager',
    instead: 'kube-controller-manager-extra-mount (extraArgs are already in the rendered files)',
    isSet: ({ controllerManager }) => hasMoreThanArgs(controllerManager),
  },
  {
    setting: 'scheduler',
    instead: 'kube-scheduler-arg and kube-scheduler-extra-mount (extraArgs are already in the rendered files)',
    isSet: ({ scheduler }) => hasMoreThanArgs(scheduler),
  },
  {
    setting: 'memoryLimit',
    instead: 'control-plane-resource-limits',
    isSet: (spec) => Object.values(MEMORY_LIMITS).some(({ section }) => spec[section]?.memoryLimit !== undefined),
  },
  {
    setting: 'kubelet',
    instead: 'files in /var/lib/rancher/rke2/agent/etc/kubelet.conf.d',
    isSet: ({ kubelet, machines }) =>
      kubelet !== undefined || machines.some((machine) => machine.kubelet !== undefined),
  },
  {
    setting: 'etcd.snapshots',
    instead: 'the etcd-snapshot keys of config.yaml, which keep a number of snapshots and do not encrypt them',
    isSet: ({ etcd: { snapshots } }) =>
      snapshots.schedule !== DEFAULTS.snapshotSchedule ||
      snapshots.retention !== DEFAULTS.snapshotRetention ||
      snapshots.directory !== DEFAULTS.snapshotDirectory ||
      snapshots.recipients.length > 0,
  },
  {
    setting: 'loadBalancer',
    instead: 'a load balancer of your own, or kube-vip for a virtual IP',
    isSet: ({ loadBalancer, endpoint, machines }) =>
      loadBalancer.type === 'nginx' ||
      loadBalancer.preferLocal === true ||
      endpoint.name !== undefined ||
      machines.some(({ role }) => role === 'loadbalancer'),
  },
  {
    setting: 'the port of controlPlaneEndpoint',
    instead: 'your load balancer, which passes it to port 6443',
    isSet: ({ endpoint }) => endpoint.port !== DEFAULTS.port,
  },
  {
    setting: 'monitoring',
    instead: 'a chart of your choice',
    isSet: ({ monitoring }) => Object.values(monitoring).some(Boolean),
  },
];

/** These are reported first, in this order. Other settings follow in the order of the schema. */
const FIRST: readonly string[] = [
  'networking.cilium',
  'networking.vxlanPort',
  'addons',
  'apiServer',
  'controllerManager',
  'scheduler',
  'memoryLimit',
  'kubelet',
  'security',
  'kubeProxy',
  'featureGates',
  'failover',
  'applicationFailover',
  'tcpTimeouts',
  'timeFactor',
  'versions',
  'rollingUpdate',
  'powerOffCommand',
  'fencing',
  'etcd.snapshots.s3',
  'etcd.snapshots',
  'loadBalancer',
  'loadBalancer.detectionSeconds',
  'the port of controlPlaneEndpoint',
  'cloud',
  'machines[].providerID',
  'pki',
  'fips',
  'monitoring',
  'services',
  'storage',
  'gateway',
  'traefik',
  'dns',
  'containerd',
];

function hasMoreThanArgs(settings: object = {}): boolean {
  return Object.keys(settings).some((field) => field !== 'extraArgs' && field !== 'memoryLimit');
}

/** The fields with an `instead` for RKE2 that one of `values` sets. */
function setAmong(fields: readonly NotedField[], values: readonly object[], prefix = ''): readonly UnrenderedSetting[] {
  return fields.flatMap(({ path, rke2, neutral }) => {
    const isSet = values.map((value) => ownValue(value, path)).some((own) => own !== undefined && own !== neutral);
    return isSet && typeof rke2 === 'object' ? [{ setting: prefix + path.join('.'), instead: rke2.instead }] : [];
  });
}

function rankOf({ setting }: UnrenderedSetting): number {
  return FIRST.includes(setting) ? FIRST.indexOf(setting) : FIRST.length;
}

export function unrenderedSettings(spec: ClusterSpec): readonly UnrenderedSetting[] {
  return [
    ...setAmong(fieldsWith('rke2', specSchema), [spec]),
    ...setAmong(fieldsWith('rke2', machineSchema), spec.machines, 'machines[].'),
    ...COMBINED.filter(({ isSet }) => isSet(spec)).map(({ setting, instead }) => ({ setting, instead })),
  ].sort((a, b) => rankOf(a) - rankOf(b));
}
