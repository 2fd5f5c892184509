// The cluster specification: cluster.yaml with all defaults, frozen.
// The schema declares and describes the fields. Here are only those that resolve.ts adds or converts.

import { hostPort } from '../core/network/host-port.ts';
import { memoizeByObject } from '../core/per-object.ts';
import type { DefaultChange, OmittedFields } from './omitted-fields.ts';
import type { SpecField, SpecFields } from './schema.ts';
import type { ComponentSettings, WithStringArgs } from './settings/component-settings.ts';
import type { FencingSpec } from './settings/fencing.ts';
import type { UpgradeStage } from './settings/held-workers.ts';

type MachineFields = SpecField<'machines'>[number];
type CiliumFields = NonNullable<SpecField<'networking'>['cilium']>;

/** Only control planes and workers are Kubernetes nodes (isNode). */
export type Role = MachineFields['role'];
/** local: created on this host. fake: simulated, for tests. */
export type DriverKind = 'local' | 'ssh' | 'fake';

export const LOCAL_SYSTEMS = ['debian-12', 'debian-13'] as const;
export type LocalSystem = (typeof LOCAL_SYSTEMS)[number];

export type Taint = MachineFields['taints'][number];

export interface MachineSpec extends Omit<MachineFields, 'local' | 'fencing'> {
  /** A worker that has an etcd member too. */
  readonly etcd?: true;
  /** The IPv4 address for other machines. */
  readonly address: string;
  /** A control plane that also runs ordinary pods. */
  readonly takesWorkloads?: true;
  /** Of a control plane, with applicationFailover: see settings/eviction.ts. */
  readonly eviction?: { readonly holdSeconds: number; readonly isExcluded?: true };
  readonly driver: DriverKind;
  readonly local?: Omit<NonNullable<MachineFields['local']>, 'memory'> & { readonly memoryBytes?: number };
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

export type MeshSettings = NonNullable<CiliumFields['mesh']>;
/** Another cluster of a ClusterMesh. */
export type MeshPeer = MeshSettings['peers'][number];

export interface CiliumSettings extends CiliumFields {
  /** native: by routes, without VXLAN. */
  readonly routing: NonNullable<CiliumFields['routing']>;
  /** Without kube-proxy. */
  readonly kubeProxyReplacement: boolean;
  readonly hubble: boolean;
  /** More keys of cilium-config, as the ConfigMap has them. */
  readonly extraConfig?: Readonly<Record<string, string>>;
  /** UDP port of Cilium's tunnels after a migration from flannel, from the cluster record. Absent: vxlanPort. */
  readonly tunnelPort?: number;
}

/** Pod networks that a running cluster can change between. */
export type ManagedPodNetwork = 'flannel' | 'cilium';

/** Networks of Pods and Services. */
export interface Networking extends SpecField<'networking'> {
  readonly cni: NonNullable<SpecField<'networking'>['cni']>;
  /** Empty if an adopted cluster has none. */
  readonly podSubnet: string;
  /** The IPv6 halves of a dual-stack cluster. */
  readonly podSubnetV6?: string;
  readonly serviceSubnetV6?: string;
  /** The previous CNI, while some nodes still run it. Found in the cluster (cluster/network/former-network.ts). */
  readonly former?: ManagedPodNetwork;
  /** Set if and only if cni or former is cilium. */
  readonly cilium?: CiliumSettings;
  /** The Service `kubernetes`: the first address of serviceSubnet. */
  readonly apiServiceIP: string;
  /** The cluster's DNS: the tenth address of serviceSubnet, as in kubeadm. */
  readonly dnsServiceIP: string;
}

/** Scheduled backups (ADR 0012). */
export type SnapshotSpec = SpecField<'etcd'>['snapshots'];
/** A bucket of any S3-compatible store. */
export type S3Spec = NonNullable<SnapshotSpec['s3']>;
/** Files are on the operator's host. */
export type RegistriesSpec = SpecField<'registries'>;
/** A company's CA on the operator's host. Paths are relative to cluster.yaml. */
export type CaFiles = NonNullable<SpecField<'pki'>['ca']>;
/** For programs on machines. URLs may have a password. */
export type ProxySpec = SpecField<'proxy'>;
export type CloudSpec = SpecField<'cloud'>;
/** A cluster that kubeadm built. Read it through owners.ts. */
export type Adoption = SpecField<'adopted'>;
export type AdoptionLevel = Adoption['level'];

/** Fields that have another form in the specification, or have gone into other fields. */
type Converted =
  | keyof ComponentSettings
  | 'controlPlaneEndpoint'
  | 'previousEndpoints'
  | 'loadBalancer'
  | 'etcd'
  | 'fencing'
  | 'allowSchedulingOnControlPlanes';

export interface ClusterSpec extends Omit<SpecFields, Converted>, ComponentSettings {
  readonly stage?: UpgradeStage;
  readonly name: string;
  /** With the v: v1.36.3. */
  readonly kubernetesVersion: string;
  readonly endpoint: Endpoint;
  /** Absent if there is none. Their hosts are among certSANs. */
  readonly previousEndpoints?: readonly PreviousEndpoint[];
  readonly networking: Networking;
  readonly loadBalancer: Omit<SpecField<'loadBalancer'>, 'type' | 'virtualIP'> & { readonly type: BalancerType };
  readonly etcd: WithStringArgs<SpecField<'etcd'>>;
  readonly applicationFailover?: 'fast';
  /** Absent if the factor is 1. */
  readonly timeFactor?: number;
  readonly fencing?: FencingSpec;
  /** The user's packages for every machine: sorted, distinct, and never empty. */
  readonly hostPackages?: readonly string[];
  readonly machines: readonly MachineSpec[];
  /** The /24 of local machines and their endpoint. */
  readonly machineNetwork?: { readonly subnet: string; readonly gateway: string; readonly prefixLength: number };
  /** Path of the file. Absent for the built-in demo. */
  readonly file?: string;
  /** The fields of the file whose values can depend on the cluster. */
  readonly omitted?: OmittedFields;
  /** The defaults in this specification that the cluster does not have yet. */
  readonly changedDefaults?: readonly DefaultChange[];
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
