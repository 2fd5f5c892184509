// kubeadm's configuration for machines that share the kernel of this host.
import { randomBytes } from 'node:crypto';
import { componentVersions } from '../../artifacts/components.ts';
import type { MachineFacts } from '../../node/facts/facts.ts';
import { clusterKubeletConfiguration, kubeletConfiguration } from '../../node/kubelet/kubelet.ts';
import { toYaml } from '../../node/object.ts';
import { CONTAINERD_SOCKET } from '../../node/paths.ts';
import { API_SERVER_PORT } from '../../spec/network/ports.ts';
import type { ClusterSpec, MachineSpec } from '../../spec/types.ts';
import { deepMerge } from '../../spec/yaml/values.ts';

const API_VERSION = 'kubeadm.k8s.io/v1beta4';

export interface JoinSecrets {
  /** `abcdef.0123456789abcdef` */
  readonly token: string;
  /** Encrypts the certificates that other control planes download. */
  readonly certificateKey: string;
}

/** More fields for the documents of `kubeadm init`, by kind. */
export type ConfigAdditions = Readonly<Record<string, Readonly<Record<string, unknown>>>>;

export function newJoinSecrets(): JoinSecrets {
  const hex = (bytes: number) => randomBytes(bytes).toString('hex');
  return { token: `${hex(3)}.${hex(8)}`, certificateKey: hex(32) };
}

/** For `kubeadm init`. Without secrets, the endpoint is left for the reader to add. */
export function initConfig(
  spec: ClusterSpec,
  machine: MachineSpec,
  facts: MachineFacts,
  secrets?: JoinSecrets,
  additions: ConfigAdditions = {},
): string {
  const { podSubnet, serviceSubnet, dnsDomain } = spec.networking;
  const documents: readonly Record<string, unknown>[] = [
    {
      apiVersion: API_VERSION,
      kind: 'InitConfiguration',
      ...(secrets && { bootstrapTokens: [{ token: secrets.token }], certificateKey: secrets.certificateKey }),
      localAPIEndpoint: { advertiseAddress: machine.address, bindPort: API_SERVER_PORT },
      nodeRegistration: nodeRegistration(machine),
    },
    {
      apiVersion: API_VERSION,
      kind: 'ClusterConfiguration',
      clusterName: spec.name,
      ...(secrets && { controlPlaneEndpoint: spec.endpoint.authority }),
      kubernetesVersion: spec.kubernetesVersion,
      networking: { podSubnet, serviceSubnet, dnsDomain },
      // The image that the machines have. kubeadm names an older one.
      etcd: { local: { imageTag: `${componentVersions(spec.kubernetesVersion).etcd.slice(1)}-0` } },
    },
    kubeletDocument(spec, machine, facts),
    {
      apiVersion: 'kubeproxy.config.k8s.io/v1alpha1',
      kind: 'KubeProxyConfiguration',
      mode: 'nftables',
      // Containers cannot change this setting of the kernel.
      conntrack: { maxPerCore: 0 },
    },
  ];
  return documents.map((one) => toYaml(deepMerge(one, additions[String(one.kind)]))).join('---\n');
}

/** For `kubeadm join`. `caCertHash`: sha256:…, as kubeadm init prints it. */
export function joinConfig(
  spec: ClusterSpec,
  machine: MachineSpec,
  { token, certificateKey }: JoinSecrets,
  caCertHash: string,
): string {
  return toYaml({
    apiVersion: API_VERSION,
    kind: 'JoinConfiguration',
    discovery: {
      bootstrapToken: { apiServerEndpoint: spec.endpoint.authority, token, caCertHashes: [caCertHash] },
    },
    nodeRegistration: nodeRegistration(machine),
    ...(machine.role === 'control-plane' && {
      controlPlane: {
        certificateKey,
        localAPIEndpoint: { advertiseAddress: machine.address, bindPort: API_SERVER_PORT },
      },
    }),
  });
}

function nodeRegistration({ name, address }: MachineSpec): object {
  return {
    name,
    criSocket: `unix://${CONTAINERD_SOCKET}`,
    kubeletExtraArgs: [{ name: 'node-ip', value: address }],
    // The preflight looks for kernel modules and files that containers do not see.
    ignorePreflightErrors: ['all'],
  };
}

/** Fields of quorate's kubelets that containers on a shared disk need. All others have kubeadm's defaults. */
const FOR_CONTAINERS = [
  'cgroupDriver',
  'failCgroupV1',
  'featureGates',
  'failSwapOn',
  'resolvConf',
  'evictionHard',
  'imageGCHighThresholdPercent',
];

function kubeletDocument(spec: ClusterSpec, machine: MachineSpec, facts: MachineFacts): Record<string, unknown> {
  const { apiVersion, kind } = clusterKubeletConfiguration(spec);
  const fields = Object.entries(kubeletConfiguration(spec, machine, facts));
  return { apiVersion, kind, ...Object.fromEntries(fields.filter(([name]) => FOR_CONTAINERS.includes(name))) };
}
