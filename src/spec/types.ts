// The cluster specification: cluster.yaml with all defaults, frozen.

import { hostPort } from '../core/host-port.ts';
import { memoizeByObject } from '../core/per-object.ts';
import type { ApplicationSettings } from './applications.ts';
import type { AddonEntry } from './charts.ts';
import type { ComponentSettings, ConfigFields, ExtraArgs } from './component-settings.ts';
import type { FencingSpec } from './fencing.ts';
import type { UpgradeStage } from './held-workers.ts';
import type { HostSettings } from './host-settings.ts';
import type { PinnedVersions } from './pinned-versions.ts';
import type { RollingUpdate } from './rolling-update.ts';

/** Only control planes and workers are Kubernetes nodes (isNode). */
export type Role = 'control-plane' | 'worker' | 'etcd' | 'loadbalancer';
/** local: created on this host. fake: simulated, for tests. */
export type DriverKind = 'local' | 'ssh' | 'fake';

export const LOCAL_SYSTEMS = ['debian-12', 'debian-13'] as const;
export type LocalSystem = (typeof LOCAL_SYSTEMS)[number];

export interface Taint {
  readonly key: string;
  readonly value?: string;
  readonly effect: 'NoSchedule' | 'PreferNoSchedule' | 'NoExecute';
}

export interface MachineSpec {
  /** The node name. In a cluster that quorate built, also the host name and etcd member name. */
  readonly name: string;
  readonly role: Role;
  /** A worker that has an etcd member too. */
  readonly etcd?: true;
  readonly zone?: string;
  /** The IPv4 address for other machines. */
  readonly address: string;
  /** Of a node in a dual-stack cluster. */
  readonly address6?: string;
  /** The cloud's ID of the machine, for spec.providerID of its node. */
  readonly providerID?: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly taints: readonly Taint[];
  /** KubeletConfiguration of this machine, which overrides the cluster's. */
  readonly kubelet?: ConfigFields;
  /** A control plane that also runs ordinary pods. */
  readonly takesWorkloads?: true;
  /** Of a control plane, with applicationFailover: see eviction.ts. */
  readonly eviction?: { readonly holdSeconds: number; readonly isExcluded?: true };
  readonly driver: DriverKind;
  readonly local?: { readonly memoryBytes?: number; readonly cpus?: number; readonly os?: LocalSystem };
  readonly ssh?: { readonly host: string; readonly user?: string; readonly port: number; readonly keyPath?: string };
  readonly fake?: { readonly latencyMs: number };
}

/** The API endpoint for machines and quorate. Uses the IP address rather than a name whenever there is one. */
export interface Endpoint {
  /** The virtual IP, or the DNS name of an external load balancer. */
  readonly host: string;
  readonly port: number;
  /** host:port */
  readonly authority: string;
  /** https://host:port */
  readonly url: string;
  /** The virtual IP, when host is an IPv4 address. */
  readonly vip?: string;
  /** A DNS name for the virtual IP. Only user kubeconfigs contain it. */
  readonly name?: string;
  /** An adopted cluster has no load balancer: host and port are those of one control plane's API server. */
  readonly isDirect?: true;
  /** `type: none`: host is a DNS name with the addresses of all control planes. */
  readonly isRoundRobin?: true;
}

export type BalancerType = 'haproxy' | 'nginx' | 'external';

/** quorate runs nothing for an endpoint of type none, as for an external one. */
export function balancerTypeOf(written: BalancerType | 'none'): BalancerType {
  return written === 'none' ? 'external' : written;
}

/** An old endpoint that still works. `host` is an IPv4 address or a DNS name. */
export interface PreviousEndpoint extends Pick<Endpoint, 'host' | 'port' | 'authority'> {
  /** external: quorate does not serve it, and only keeps it in the certificates. */
  readonly type: BalancerType;
}

/** The URL for users: with the DNS name, if the cluster has one. */
export function publicUrl({ host, port, name = host }: Endpoint): string {
  return `https://${hostPort(name, port)}`;
}

/** Another cluster of a ClusterMesh. */
export interface MeshPeer {
  readonly clusterName: string;
  readonly clusterID: number;
  readonly podSubnet: string;
  readonly nodeNetworks: readonly string[];
  readonly addresses: readonly string[];
}

export interface MeshSettings {
  readonly caFile: string;
  readonly peers: readonly MeshPeer[];
}

export interface CiliumSettings {
  /** native: by routes, without VXLAN. */
  readonly routing: 'tunnel' | 'native';
  /** Without kube-proxy. */
  readonly kubeProxyReplacement: boolean;
  readonly hubble: boolean;
  readonly clusterName?: string;
  readonly clusterID?: number;
  readonly mesh?: MeshSettings;
  /** More keys of cilium-config, as the ConfigMap has them. */
  readonly extraConfig?: Readonly<Record<string, string>>;
  /** UDP port of Cilium's tunnels after a migration from flannel, from the cluster record. Absent: vxlanPort. */
  readonly tunnelPort?: number;
}

/** Pod networks that a running cluster can change between. */
export type ManagedPodNetwork = 'flannel' | 'cilium';

/** Networks of Pods and Services. */
export interface Networking {
  /** Empty if an adopted cluster has none. */
  readonly podSubnet: string;
  readonly serviceSubnet: string;
  /** The IPv6 halves of a dual-stack cluster. */
  readonly podSubnetV6?: string;
  readonly serviceSubnetV6?: string;
  readonly dnsDomain: string;
  /** Which pod network quorate brings: node/cni.ts. */
  readonly cni: ManagedPodNetwork | 'none';
  /** As written. Ask vxlanPortOf what applies. */
  readonly vxlanPort?: number;
  /** The previous CNI, while some nodes still run it. Found in the cluster (cluster/observe/former-network.ts). */
  readonly former?: ManagedPodNetwork;
  /** Set if and only if cni or former is cilium. */
  readonly cilium?: CiliumSettings;
  /** The Service `kubernetes`: the first address of serviceSubnet. */
  readonly apiServiceIP: string;
  /** The cluster's DNS: the tenth address of serviceSubnet, as in kubeadm. */
  readonly dnsServiceIP: string;
}

/** Scheduled backups (ADR 0012). */
export interface SnapshotSpec {
  /** Five cron fields, UTC. */
  readonly schedule: string;
  /** 7d. The latest backup is never removed. */
  readonly retention: string;
  /** Public keys (backup-ciphers.ts). Empty: a key that quorate creates on the operator's host. */
  readonly recipients: readonly string[];
  readonly directory: string;
  readonly s3?: S3Spec;
}

/** A bucket of any S3-compatible store. */
export interface S3Spec {
  /** https://s3.example.com */
  readonly endpoint: string;
  readonly bucket: string;
  /** Without a trailing slash. */
  readonly prefix: string;
  readonly region: string;
  /** On the operator's host, in the format of the AWS CLI or as a .env file. */
  readonly credentialsFile: string;
  readonly profile?: string;
  /** On the operator's host. Absent: the CAs that the system trusts. */
  readonly caFile?: string;
}

export interface MonitoringSpec {
  readonly enabled: boolean;
  /** An alertmanager.yml on the operator's host. Absent: alerts are only displayed. */
  readonly alertmanagerConfig?: string;
  /** Absent: alerts name their runbook by its path in quorate's package. */
  readonly runbookBaseURL?: string;
}

/** Files are on the operator's host. */
export interface RegistriesSpec {
  /** Has copies of quorate's own images: registry.example.com/k8s. */
  readonly default?: string;
  /** URLs by registry, in the order in which they are tried. */
  readonly mirrors?: Readonly<Record<string, readonly string[]>>;
  /** In the format of Docker's config.json. */
  readonly credentialsFile?: string;
  /** By registry or mirror: registry.example.com:5000. */
  readonly caFiles?: Readonly<Record<string, string>>;
}

/** A company's CA on the operator's host. Paths are relative to cluster.yaml. */
export interface CaFiles {
  readonly certFile: string;
  readonly keyFile: string;
}

/** For programs on machines. URLs may have a password. */
export interface ProxySpec {
  readonly http?: string;
  readonly https?: string;
  readonly noProxy?: readonly string[];
}

type PodSecurityLevel = 'privileged' | 'baseline' | 'restricted';

/** What pods may do. */
export interface SecuritySpec {
  readonly podSecurity?: {
    readonly enforce: PodSecurityLevel;
    readonly warn?: PodSecurityLevel;
    readonly audit?: PodSecurityLevel;
    readonly exemptNamespaces?: readonly string[];
  };
  readonly networkPolicy?: {
    readonly default: 'allow' | 'deny';
    readonly exemptNamespaces?: readonly string[];
  };
  /** Whether service account tokens in pods are long-lived. Absent: upstream's default of one year. */
  readonly longLivedTokens?: boolean;
}

export interface CloudSpec {
  /** external: the cluster's owner installs the cloud controllers. */
  readonly provider: 'aws' | 'external';
  /** false: without the driver for the cloud's volumes. */
  readonly volumes?: boolean;
}

export type AdoptionLevel = 'operate' | 'manage';

/** A cluster that kubeadm built. Read it through owners.ts. */
export interface Adoption {
  /** UID of the namespace kube-system. */
  readonly id: string;
  /** `sha256:…` of the CA's public key, which stays when the CA certificate is renewed. */
  readonly ca: string;
  readonly level: AdoptionLevel;
  readonly apiServerPort?: number;
}

export interface ClusterSpec extends HostSettings, ComponentSettings, ApplicationSettings {
  readonly name: string;
  readonly adopted?: Adoption;
  /** With the v: v1.36.3. */
  readonly kubernetesVersion: string;
  readonly stage?: UpgradeStage;
  readonly versions?: PinnedVersions;
  readonly endpoint: Endpoint;
  /** Absent if there is none. Their hosts are among certSANs. */
  readonly previousEndpoints?: readonly PreviousEndpoint[];
  /** More names and addresses for the API servers' certificates. */
  readonly certSANs: readonly string[];
  readonly networking: Networking;
  readonly loadBalancer: {
    readonly type: BalancerType;
    /** Each node runs HAProxy on loopback for its own components (node-api.ts). */
    readonly nodeLocal?: boolean;
    /** Control planes prefer their own API server to an external load balancer. */
    readonly preferLocal?: boolean;
    /** Absent: the default. Read it through balancer-timing.ts. */
    readonly detectionSeconds?: number;
  };
  readonly etcd: {
    readonly topology: 'stacked' | 'external';
    readonly snapshots: SnapshotSpec;
    readonly extraArgs?: ExtraArgs;
    readonly memoryLimit?: string;
  };
  readonly cloud?: CloudSpec;
  readonly failover: 'default' | 'fast';
  readonly applicationFailover?: 'fast';
  /** As written. Ask tcp-timeouts.ts what applies. */
  readonly tcpTimeouts?: 'kernel' | 'short';
  /** Absent if the factor is 1. */
  readonly timeFactor?: number;
  readonly rollingUpdate?: RollingUpdate;
  /** argv for the operator's host. It may name credentials, so it is not exported. */
  readonly powerOffCommand?: readonly string[];
  readonly fencing?: FencingSpec;
  readonly monitoring: MonitoringSpec;
  readonly security?: SecuritySpec;
  /** Programs use Go's validated cryptographic module. */
  readonly fips?: boolean;
  readonly pki?: Readonly<Partial<Record<'ca' | 'etcdCA' | 'frontProxyCA', CaFiles>>>;
  readonly registries?: RegistriesSpec;
  readonly proxy?: ProxySpec;
  /** The user's packages for every machine: sorted, distinct, and never empty. */
  readonly hostPackages?: readonly string[];
  /** The user's charts and manifests, in order. */
  readonly addons?: readonly AddonEntry[];
  readonly machines: readonly MachineSpec[];
  /** The /24 of local machines and their endpoint. */
  readonly machineNetwork?: { readonly subnet: string; readonly gateway: string; readonly prefixLength: number };
  /** Path of the file. Absent for the built-in demo. */
  readonly file?: string;
}

export function machinesOf(spec: ClusterSpec, role: Role): readonly MachineSpec[] {
  return byRole(spec.machines).get(role) ?? [];
}

const byRole = memoizeByObject((machines: readonly MachineSpec[]) => {
  const roles = new Set(machines.map(({ role }) => role));
  return new Map([...roles].map((role) => [role, machines.filter((machine) => machine.role === role)]));
});

export function controlPlanes(spec: ClusterSpec): readonly MachineSpec[] {
  return machinesOf(spec, 'control-plane');
}

/** Machines with an etcd member. */
export function etcdMachines(spec: ClusterSpec): readonly MachineSpec[] {
  return spec.etcd.topology === 'external' ? machinesOf(spec, 'etcd') : withEtcdWorkers(spec, controlPlanes(spec));
}

export function withEtcdWorkers(spec: ClusterSpec, others: readonly MachineSpec[]): readonly MachineSpec[] {
  const workers = spec.adopted === undefined ? [] : spec.machines.filter(({ etcd }) => etcd);
  return workers.length === 0 ? others : [...others, ...workers];
}

/** Machines that run a load balancer and can hold the virtual IP: control planes, unless others have that role. */
export function loadBalancers(spec: ClusterSpec): readonly MachineSpec[] {
  if (spec.loadBalancer.type === 'external') return [];
  const dedicated = machinesOf(spec, 'loadbalancer');
  return dedicated.length > 0 ? dedicated : controlPlanes(spec);
}

/** Machines that run ordinary pods. */
export function workloadMachines(spec: ClusterSpec): readonly MachineSpec[] {
  return spec.machines.filter(({ role, takesWorkloads }) => role === 'worker' || takesWorkloads);
}

/** True for Kubernetes nodes. */
export function isNode(machine: Pick<MachineSpec, 'role'>): boolean {
  return machine.role === 'control-plane' || machine.role === 'worker';
}

/** True if the loss of the machine can affect etcd or the API. */
export function servesApi({ role, etcd }: MachineSpec): boolean {
  return role !== 'worker' || Boolean(etcd);
}
