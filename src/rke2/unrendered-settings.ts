// Settings of cluster.yaml that the rendered RKE2 files do not cover.

import { MEMORY_LIMITS } from '../node/memory-limits.ts';
import { DEFAULTS } from '../spec/defaults.ts';
import { HOST_SETTING_FIELDS } from '../spec/host-settings.ts';
import type { ClusterSpec } from '../spec/types.ts';

export interface UnrenderedSetting {
  /** Path below spec in cluster.yaml. */
  readonly setting: string;
  /** Where to configure the setting in RKE2. */
  readonly instead: string;
}

type IsSet = (spec: ClusterSpec) => boolean;

const ELSEWHERE: readonly (UnrenderedSetting & { readonly isSet: IsSet })[] = [
  {
    setting: 'networking.cilium',
    instead: 'a HelmChartConfig for rke2-cilium',
    isSet: ({ networking }) => networking.cni === 'cilium',
  },
  {
    setting: 'networking.vxlanPort',
    instead: 'a HelmChartConfig for the pod network',
    isSet: ({ networking }) => networking.vxlanPort !== undefined,
  },
  {
    setting: 'addons',
    instead: 'HelmChart objects and manifests in /var/lib/rancher/rke2/server/manifests',
    isSet: ({ addons }) => addons !== undefined,
  },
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
    setting: 'security',
    instead: 'pod-security-admission-config-file, and kube-apiserver-arg for tokens',
    isSet: ({ security }) => security !== undefined,
  },
  { setting: 'kubeProxy', instead: 'kube-proxy-arg', isSet: ({ kubeProxy }) => kubeProxy !== undefined },
  {
    setting: 'featureGates',
    instead: 'feature-gates in kube-apiserver-arg, kubelet-arg and the like',
    isSet: ({ featureGates }) => featureGates !== undefined,
  },
  {
    setting: 'failover',
    instead: 'kube-controller-manager-arg, kube-scheduler-arg and etcd-arg',
    isSet: ({ failover }) => failover !== 'default',
  },
  {
    setting: 'applicationFailover',
    instead: 'kube-controller-manager-arg, kube-apiserver-arg and kubelet-arg',
    isSet: ({ applicationFailover }) => applicationFailover !== undefined,
  },
  {
    setting: 'tcpTimeouts',
    instead: 'the CNI plugin tuning',
    isSet: ({ tcpTimeouts }) => tcpTimeouts === 'short',
  },
  {
    setting: 'timeFactor',
    instead: 'control-plane-probe-configuration',
    isSet: ({ timeFactor }) => timeFactor !== undefined,
  },
  {
    setting: 'versions',
    instead: 'a release of RKE2 that has them',
    isSet: ({ versions }) => versions !== undefined,
  },
  {
    setting: 'rollingUpdate',
    instead: "concurrency in the Plans of RKE2's system-upgrade-controller",
    isSet: ({ rollingUpdate }) => rollingUpdate !== undefined,
  },
  {
    setting: 'powerOffCommand',
    instead: 'your own command, followed by the taint node.kubernetes.io/out-of-service',
    isSet: ({ powerOffCommand }) => powerOffCommand !== undefined,
  },
  {
    setting: 'fencing',
    instead: "medik8s' Fence Agents Remediation",
    isSet: ({ fencing }) => fencing !== undefined,
  },
  {
    setting: 'etcd.snapshots.s3',
    instead: 'the etcd-s3 keys of config.yaml',
    isSet: ({ etcd }) => etcd.snapshots.s3 !== undefined,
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
    setting: 'loadBalancer.detectionSeconds',
    instead: 'shutdown-delay-duration in kube-apiserver-arg, which only a health check of /readyz notices',
    isSet: ({ loadBalancer }) => loadBalancer.detectionSeconds !== undefined,
  },
  {
    setting: 'the port of controlPlaneEndpoint',
    instead: 'your load balancer, which passes it to port 6443',
    isSet: ({ endpoint }) => endpoint.port !== DEFAULTS.port,
  },
  {
    setting: 'cloud',
    instead: "cloud-provider-name, and your cloud provider's charts",
    isSet: ({ cloud }) => cloud !== undefined,
  },
  {
    setting: 'machines[].providerID',
    instead: 'provider-id in kubelet-arg',
    isSet: ({ machines }) => machines.some(({ providerID }) => providerID !== undefined),
  },
  { setting: 'pki', instead: "RKE2's custom CA certificates, in server/tls", isSet: ({ pki }) => pki !== undefined },
  { setting: 'fips', instead: "the cryptographic module of RKE2's own builds", isSet: ({ fips }) => fips === true },
  {
    setting: 'monitoring',
    instead: 'a chart of your choice',
    isSet: ({ monitoring }) => Object.values(monitoring).some(Boolean),
  },
  {
    setting: 'services',
    instead: "MetalLB's chart, or enable-servicelb",
    isSet: ({ services }) => services !== undefined,
  },
  { setting: 'storage', instead: "local-path-provisioner's chart", isSet: ({ storage }) => storage !== undefined },
  { setting: 'gateway', instead: 'ingress-controller: traefik', isSet: ({ gateway }) => gateway === true },
  { setting: 'traefik', instead: 'a HelmChartConfig for rke2-traefik', isSet: ({ traefik }) => traefik !== undefined },
  { setting: 'dns', instead: 'a HelmChartConfig for rke2-coredns', isSet: ({ dns }) => dns !== undefined },
  {
    setting: 'containerd',
    instead: "a template of containerd's configuration, and a RuntimeClass",
    isSet: ({ containerd }) => containerd !== undefined,
  },
  {
    setting: 'registries',
    instead: '/etc/rancher/rke2/registries.yaml',
    isSet: ({ registries }) => registries !== undefined,
  },
  {
    setting: 'proxy',
    instead: '/etc/default/rke2-server and /etc/default/rke2-agent',
    isSet: ({ proxy }) => proxy !== undefined,
  },
  ...(['hostPackages', ...HOST_SETTING_FIELDS] as const).map((setting) => ({
    setting,
    instead: 'the image or the provisioning of the machines',
    isSet: (spec: ClusterSpec) => spec[setting] !== undefined,
  })),
];

function hasMoreThanArgs(settings: object = {}): boolean {
  return Object.keys(settings).some((field) => field !== 'extraArgs' && field !== 'memoryLimit');
}

export function unrenderedSettings(spec: ClusterSpec): readonly UnrenderedSetting[] {
  return ELSEWHERE.filter(({ isSet }) => isSet(spec)).map(({ setting, instead }) => ({ setting, instead }));
}
