// An observation of a cluster, as data. An unreachable machine is a value here, not an exception.

import type { RegistryAccess } from '../artifacts/download/registry-access.ts';
import { QuorateError } from '../core/errors.ts';
import type { ErrorData } from '../core/events.ts';
import { isUnread, type Reading } from '../core/reading.ts';
import { firstLine } from '../core/text.ts';
import type { PowerState } from '../machines/machine.ts';
import type { MachineFacts } from '../node/facts/facts.ts';
import type { HardwareReport } from '../node/facts/hardware-report.ts';
import { type ClusterSpec, etcdMachines, type MachineSpec } from '../spec/types.ts';
import { quorum } from '../spec/voters.ts';
import type { ChartFiles, InstalledCharts } from './addons/charts/observe.ts';
import type { ObservedBgpPassword } from './addons/metallb/password.ts';
import type { NamedCertificates } from './certificates/files.ts';
import type { MeshCaFile } from './cilium/mesh/ca.ts';
import type { ObservedEtcd } from './etcd/types.ts';
import type { ApiProbe } from './kube/probe.ts';
import type { EndpointProbe } from './kube/probe-endpoint.ts';
import type { HostInspection } from './machines/inspect-host.ts';
import type { PingResult } from './machines/links.ts';
import type { NextBoot } from './machines/next-boot.ts';
import type { HostFileContents } from './named-files/host-files.ts';
import type { LeftFault } from './observe/drill-faults.ts';
import type { ClusterInspection } from './observe/inspect-cluster.ts';
import type { StoredSettings } from './observe/stored.ts';
import type { ObservedApiServer, ObservedKube } from './observed-kube.ts';
import type { ObservedRun } from './view/run.ts';
import type { OpenDirectory } from './volumes/open-directories.ts';

/** It has a hardware report of its own only if it has no facts. */
export interface ObservedMachine extends HardwareReport {
  readonly name: string;
  readonly state: PowerState;
  /** Present when it runs and answers. */
  readonly facts?: MachineFacts;
  readonly inspection?: HostInspection;
  /** `iptables -S` where ufw is on. Read with every inspection, also one that is only for new machines. */
  readonly ufwRules?: readonly string[];
  /** The boot configuration. null: it was requested, but could not be read. */
  readonly boot?: NextBoot | null;
  /** Why there are no facts. */
  readonly error?: ErrorData;
}

/** Why a file on the operator's host cannot be read. */
interface FileProblem {
  readonly problem: string;
  readonly hint: string;
}

/** A file on the operator's host: the SHA-256 of the content sent to machines, or why it cannot be read. */
export type OperatorFile = { readonly sha256: string } | FileProblem;

/** The whole cluster at one moment. `etcd` and `kube` are absent in a cluster that has never formed. */
export interface Observation {
  /** Milliseconds since the Unix epoch, by the machines' clocks if this host's differs from them. */
  readonly takenAtMs: number;
  readonly machines: Readonly<Record<string, ObservedMachine>>;
  /** Machines that have been removed from cluster.yaml and are still in the cluster. */
  readonly leaving: readonly MachineSpec[];
  /** Machines on which another cluster's data may be deleted. */
  readonly wipeForeign?: readonly string[];
  /** true: this host needs no preparation. */
  readonly hostPrepared: boolean;
  /** The operator's credentials for the bucket, if there is one. */
  readonly backupCredentials?: OperatorFile;
  /** The bucket's private CA, if cluster.yaml names one. */
  readonly backupCa?: OperatorFile;
  /** Registry credentials and CA certificates. Secrets are in a Map, so that JSON output never includes them. */
  readonly registryAccess?: RegistryAccess | (FileProblem & { readonly isUnnamed?: true });
  /** The operator's alertmanager.yml; absent when it cannot be read. `problem`: why Alertmanager rejects it. */
  readonly alertmanagerConfig?: { readonly sha256: string; readonly problem?: string };
  readonly bgpPassword?: ObservedBgpPassword;
  readonly meshCaFile?: MeshCaFile;
  readonly namedCas?: NamedCertificates;
  /** Required artifacts that are not in the cache of this host. */
  readonly missingArtifacts: readonly string[];
  /** Whether Cilium's image in the cache of this host has Envoy. Absent if the image is not there, or not needed. */
  readonly cachedEnvoy?: boolean;
  readonly etcd?: Reading<ObservedEtcd>;
  /** Machines whose member keeps exiting on damaged data. Only a diagnosis without an etcd leader checks this. */
  readonly damagedMembers?: readonly string[];
  /** Only a diagnosis measures packet loss. */
  readonly pings?: readonly PingResult[];
  /** Probed from this host; absent before the cluster has a CA. */
  readonly endpoint?: EndpointProbe;
  readonly apiServers: readonly ObservedApiServer[];
  readonly kube?: Reading<ObservedKube>;
  /** Present if the API was asked, and did not give the cluster's settings. */
  readonly stored?: StoredSettings;
  /** spec.addons in the cluster. Present with `kube`, if cluster.yaml has the field. */
  readonly charts?: InstalledCharts;
  /** spec.addons on this host. */
  readonly chartFiles?: ChartFiles;
  readonly hostFiles?: HostFileContents;
  /** Read with `kube`. */
  readonly openVolumeDirectories?: readonly OpenDirectory[];
  /** Machines that hold the virtual IP. More than one is a fault. */
  readonly vipHolders: readonly string[];
  readonly inspection?: ClusterInspection;
  /** Absent if no other process holds a lock, or has left one. */
  readonly run?: ObservedRun;
  /** What killed drills of this host have not healed. */
  readonly drillFaults?: readonly LeftFault[];
}

/** An observation in which the API was read, or is known to be absent. */
export interface Observed extends Observation {
  readonly kube?: ObservedKube;
}

export function hasReadApi(observed: Observation): observed is Observed {
  return !isUnread(observed.kube);
}

/** `cannot read the API: no API server is ready`. `cluster`: etcd counts too. */
export function whyUnread({ kube, etcd }: Observation, what: 'api' | 'cluster'): string | undefined {
  if (isUnread(kube)) return `cannot read the API: ${firstLine(kube.unread.message)}`;
  return what === 'cluster' && isUnread(etcd) ? `cannot read etcd: ${firstLine(etcd.unread.message)}` : undefined;
}

/** `what`: what cannot be done without the API. Throws API_UNREACHABLE. */
export function requireApi(observed: Observation, what: string, hint = 'find the cause: quorate diagnose'): Observed {
  if (hasReadApi(observed)) return observed;
  throw new QuorateError('API_UNREACHABLE', `${what}: ${whyUnread(observed, 'api')}`, {
    hint,
    data: isUnread(observed.kube) ? observed.kube.unread.data : undefined,
  });
}

/** True if the program runs on a machine, so that it may answer in a moment. */
export function isStarting({ machines }: Observation, program: 'etcd' | 'kube-apiserver'): boolean {
  return Object.values(machines).some(({ facts }) => facts?.running.includes(program));
}

/** An API server is ready, but reading failed. That passes, or is a fault of the way to it. */
export function hasFailedRead({ kube, apiServers }: Observation): boolean {
  return isUnread(kube) && apiServers.some(({ ready }) => ready);
}

/** After a minority of etcd has died, every API server can fail /readyz until the others elect a leader. */
export function isFailingOver(spec: ClusterSpec, { kube, apiServers, machines }: Observation): boolean {
  const members = etcdMachines(spec);
  const alive = members.filter(({ name }) => machines[name]?.facts?.running.includes('etcd')).length;
  if (!isUnread(kube) || alive === members.length || alive < quorum(members.length)) return false;
  return apiServers.some((server) => machines[server.machine]?.facts !== undefined && mayLackEtcd(server));
}

/** The empty observation. */
export const EMPTY_OBSERVATION: Omit<Observed, 'etcd'> = {
  takenAtMs: 0,
  machines: {},
  leaving: [],
  hostPrepared: true,
  missingArtifacts: [],
  apiServers: [],
  vipHolders: [],
};

export type InspectionPart = Exclude<keyof ClusterInspection, 'errors'>;

/** Without etcd's leader, /readyz fails its etcd checks, or waits for them longer than the probe does. */
export function mayLackEtcd(probe: ApiProbe): boolean {
  return probe.timedOut === true || (probe.failedChecks ?? []).some((name) => name.startsWith('etcd'));
}
