import { findByName } from '../../core/per-object.ts';
import { ifPresent, isPresent } from '../../core/reading.ts';
import type { PowerState } from '../../machines/machine.ts';
import type { RehearsalState, SuccessfulBackup } from '../../node/facts/facts.ts';
import { daysLeftByPath } from '../../pki/inspect.ts';
import type { HeldWorkers } from '../../spec/settings/held-workers.ts';
import { type ClusterSpec, controlPlanes, etcdMachines, isNode, loadBalancers, type Role } from '../../spec/types.ts';
import { peerRows } from '../cilium/mesh/notes.ts';
import type { PeerStatus } from '../cilium/mesh/peers.ts';
import { ownersEndpoint } from '../failover/owners-endpoint.ts';
import { type Tolerance, toleranceOf } from '../failover/tolerance.ts';
import type { FenceWatcher } from '../fencing/fence-watcher.ts';
import { type CheckedCondition, evaluate } from '../findings/condition.ts';
import type { Note } from '../findings/views.ts';
import { HEALTH_CONDITIONS, healthNotes } from '../health/health.ts';
import { clusterBackups, type FailedBackup } from '../machines/backup-attempts.ts';
import { manuallyJoinedNodes } from '../nodes/joined-by-hand.ts';
import type { Observation } from '../observed.ts';
import type { ObservedRun } from '../view/run.ts';
import { isQuorumUnknown } from '../view/unknown-quorum.ts';
import { clusterView, type MemberView, type Quorum } from '../view/view.ts';

/** What `quorate status` shows, as data. */
export interface StatusReport extends StatusFacts {
  /** Health conditions that fail. */
  readonly warnings: readonly CheckedCondition[];
  /** What people should know although nothing fails. */
  readonly notes: readonly Note[];
}

/** The parts of the status that need no health check. */
export interface StatusFacts {
  readonly cluster: string;
  /** The API servers' version; if none responds, the version in cluster.yaml. */
  readonly kubernetesVersion: string;
  /** Between the stages of an upgrade. */
  readonly heldWorkers?: HeldWorkers;
  readonly endpoint: {
    readonly url: string;
    /** A DNS name for the virtual IP. */
    readonly name?: string;
    readonly ready: boolean;
    readonly detail?: string;
    /** Empty with an external load balancer. */
    readonly vipHolders: readonly string[];
  };
  /** `survives` counts machines, whichever fail. `failover` says why it is less than the votes allow. */
  readonly quorum: Quorum & {
    /** Too few voters respond, but those on unreachable machines may complete a quorum. */
    readonly isUnknown?: true;
  };
  /** Absent in recordings of older releases. */
  readonly failover?: Omit<Tolerance, 'survives'>;
  readonly etcd: readonly EtcdRow[];
  readonly apiServers: readonly {
    readonly machine: string;
    readonly ready: boolean;
    readonly detail?: string;
    readonly balancers: number;
    readonly balancersUp: number;
  }[];
  readonly leases: readonly {
    readonly name: string;
    readonly holder: string;
    readonly renewedAgoMs: number;
    readonly transitions: number;
  }[];
  readonly machines: readonly {
    readonly name: string;
    readonly role: Role;
    readonly zone?: string;
    readonly address: string;
    readonly state: PowerState;
    /** none: machines of this role run no kubelet. */
    readonly node: 'Ready' | 'NotReady' | 'absent' | 'unknown' | 'none';
    readonly schedulable: boolean;
    readonly version?: string;
  }[];
  /** Nodes that joined by hand. Absent if there are none. */
  readonly joinedByHand?: readonly {
    readonly name: string;
    readonly address: string;
    readonly node: 'Ready' | 'NotReady' | 'absent' | 'unknown';
    readonly version?: string;
  }[];
  /** The other clusters of a ClusterMesh. Absent without a mesh. */
  readonly peers?: readonly PeerStatus[];
  /** Absent unless a fence watcher is expected, is running, or has died. */
  readonly fenceWatcher?: FenceWatcher | { readonly state: 'absent' | 'unknown' };
  /** The first certificate to expire on each machine. */
  readonly certificates: readonly { readonly machine: string; readonly path: string; readonly daysLeft: number }[];
  readonly backups: BackupReport;
  /** Machines whose timer failed to renew certificates. */
  readonly failedRenewals: readonly { readonly machine: string; readonly at: string; readonly error: string }[];
  /** Machines that could not be read: nothing is known of their certificates. Absent if there are none. */
  readonly unread?: readonly string[];
  /** Absent if no run is in progress, and none was interrupted. */
  readonly run?: ObservedRun;
}

/** Backups of the cluster. Times are ISO 8601. */
export interface BackupReport {
  /** Five cron fields, UTC. */
  readonly schedule: string;
  /** Where new archives go: a directory on each control plane, and the bucket if there is one. */
  readonly places: readonly string[];
  /** false: no control plane answers, so nothing is known about backups. */
  readonly isKnown: boolean;
  /** Control planes that could not be read, and may have other backups. Absent if there are none. */
  readonly unread?: readonly string[];
  /** The newest backup of any control plane. */
  readonly lastSuccess?: SuccessfulBackup & {
    readonly ageMs: number;
    /** The control planes that were read and have it. */
    readonly holders?: readonly string[];
    /** Those of `places` that it has reached. */
    readonly places?: readonly string[];
  };
  /** Control planes whose last attempt failed. */
  readonly failures: readonly (FailedBackup & { readonly ageMs?: number })[];
  /** Control planes that are making a backup now. */
  readonly running: readonly string[];
  /** The last rehearsal of a restore. */
  readonly rehearsal?: RehearsalState & { readonly ageMs: number };
}

/** down: the member does not respond. Sizes are in bytes. */
export interface EtcdRow {
  readonly name: string;
  readonly id: string;
  readonly role: 'leader' | 'follower' | 'learner' | 'down';
  readonly version?: string;
  readonly dbSizeBytes?: number;
  readonly dbInUseBytes?: number;
  readonly raftTerm?: number;
  readonly raftIndex?: number;
}

/** For a status that is not judged: after a timeout, and in the support bundle. */
export function statusReport(spec: ClusterSpec, observed: Observation): StatusReport {
  const warnings = evaluate(HEALTH_CONDITIONS, spec, observed).filter(({ state }) => state === 'failed');
  return { ...statusFacts(spec, observed), warnings, notes: healthNotes(spec, observed) };
}

export function statusFacts(spec: ClusterSpec, observed: Observation): StatusFacts {
  const { quorum, members } = clusterView(spec, observed);
  const { survives, ...failover } = toleranceOf(spec, observed);
  const manualNodes = manuallyJoinedNodes(spec, observed).map(({ name, address }) => ({
    name,
    address,
    node: nodeState(observed, name),
    ...versionOf(observed, name),
  }));
  const unread = spec.machines.flatMap(({ name }) => (observed.machines[name]?.facts === undefined ? [name] : []));
  const heldWorkers = ifPresent(observed.kube)?.record?.heldWorkers;
  const isUnknown = isQuorumUnknown(clusterView(spec, observed), unreachableVoters(spec, observed));
  return {
    cluster: spec.name,
    kubernetesVersion: ifPresent(observed.kube)?.version ?? spec.kubernetesVersion,
    ...(heldWorkers && { heldWorkers }),
    endpoint: {
      url: spec.endpoint.url,
      name: spec.endpoint.name,
      ready: observed.endpoint?.ready ?? false,
      ...(observed.endpoint?.detail === undefined ? {} : { detail: observed.endpoint.detail }),
      vipHolders:
        spec.loadBalancer.type === 'external' ? (ownersEndpoint(spec, observed)?.holders ?? []) : observed.vipHolders,
    },
    quorum: { ...quorum, survives, ...(isUnknown && { isUnknown }) },
    failover,
    etcd: members.map(etcdRow),
    apiServers: observed.apiServers.map((server) => ({ ...server, ...balancersOf(spec, observed, server.machine) })),
    leases: Object.entries(ifPresent(observed.kube)?.leases ?? {}).map(
      ([name, { holder, renewedMs, transitions }]) => ({
        name,
        holder,
        renewedAgoMs: Math.max(0, observed.takenAtMs - renewedMs),
        transitions,
      }),
    ),
    machines: machineRows(spec, observed),
    ...(manualNodes.length === 0 ? {} : { joinedByHand: manualNodes }),
    peers: peerRows(spec, observed),
    fenceWatcher: fenceWatcherStatus(spec, observed),
    certificates: soonestCertificates(observed),
    backups: backupReport(spec, observed),
    failedRenewals: failedRenewals(observed),
    ...(unread.length === 0 ? {} : { unread }),
    ...(observed.run && { run: observed.run }),
  };
}

function unreachableVoters(spec: ClusterSpec, { machines }: Observation): number {
  return etcdMachines(spec).filter(({ name }) => machines[name]?.state === 'unreachable').length;
}

function fenceWatcherStatus({ fencing }: ClusterSpec, { kube }: Observation): StatusFacts['fenceWatcher'] {
  const found = ifPresent(kube)?.fenceWatcher;
  return found ?? (fencing?.expectWatcher && { state: isPresent(kube) ? 'absent' : 'unknown' });
}

function backupReport(spec: ClusterSpec, { machines, takenAtMs }: Observation): BackupReport {
  const { schedule, directory, s3 } = spec.etcd.snapshots;
  const { unread, newest, holders, isUploaded, failures, running, rehearsal } = clusterBackups(
    spec,
    machines,
    takenAtMs,
  );
  const ageOf = (moment: string) => Math.max(0, takenAtMs - Date.parse(moment));
  const bucket = s3 === undefined ? [] : [`s3://${[s3.bucket, s3.prefix].filter(Boolean).join('/')}`];
  const places = [...(holders.length > 0 ? [directory] : []), ...(isUploaded ? bucket : [])];
  return {
    schedule,
    places: [directory, ...bucket],
    isKnown: unread.length < controlPlanes(spec).length,
    ...(unread.length === 0 ? {} : { unread }),
    ...(newest === undefined ? {} : { lastSuccess: { ...newest, ageMs: ageOf(newest.takenAt), holders, places } }),
    failures: failures.map((failure) => ({
      ...failure,
      ...(failure.at === undefined ? {} : { ageMs: ageOf(failure.at) }),
    })),
    running,
    ...(rehearsal === undefined ? {} : { rehearsal: { ...rehearsal, ageMs: ageOf(rehearsal.at) } }),
  };
}

function etcdRow({ id, name, ownName, hasName, role, status }: MemberView): EtcdRow {
  const row = { name: hasName ? (ownName ?? name) : '(never started)', id, role };
  if (status === undefined) return row;
  const { version, dbSizeBytes, dbInUseBytes, raftTerm, raftIndex } = status;
  return { ...row, version, dbSizeBytes, dbInUseBytes, raftTerm, raftIndex };
}

function balancersOf(
  spec: ClusterSpec,
  observed: Observation,
  server: string,
): { balancers: number; balancersUp: number } {
  const views = loadBalancers(spec).flatMap(({ name }) => {
    const backends = observed.machines[name]?.facts?.backends ?? {};
    return Object.keys(backends).length === 0 ? [] : [backends[server] ?? ''];
  });
  return { balancers: views.length, balancersUp: views.filter((view) => view.startsWith('UP')).length };
}

function machineRows(spec: ClusterSpec, observed: Observation): StatusFacts['machines'] {
  return spec.machines.map((machine) => {
    const { name, role, zone, address } = machine;
    const node = findByName(ifPresent(observed.kube)?.nodes, name);
    return {
      name,
      role,
      zone,
      address,
      state: observed.machines[name]?.state ?? 'unreachable',
      node: isNode(machine) ? nodeState(observed, name) : 'none',
      schedulable: node?.schedulable ?? true,
      ...versionOf(observed, name),
    };
  });
}

function versionOf({ kube }: Observation, name: string): { readonly version?: string } {
  const version = findByName(ifPresent(kube)?.nodes, name)?.version;
  return version === undefined ? {} : { version };
}

function nodeState({ kube }: Observation, name: string): 'Ready' | 'NotReady' | 'absent' | 'unknown' {
  if (!isPresent(kube)) return 'unknown';
  const node = findByName(kube.nodes, name);
  if (node === undefined) return 'absent';
  return node.ready ? 'Ready' : 'NotReady';
}

function failedRenewals({ machines }: Observation): StatusFacts['failedRenewals'] {
  return Object.values(machines).flatMap(({ name, facts }) => {
    const last = facts?.renewal;
    if (last === undefined || last.outcome === 'ok') return [];
    return [{ machine: name, at: last.lastAttempt, error: last.error ?? last.outcome }];
  });
}

function soonestCertificates(observed: Observation): StatusFacts['certificates'] {
  return Object.values(observed.machines).flatMap(({ name, facts }) => {
    const all = daysLeftByPath(facts?.certificates ?? {}, observed.takenAtMs);
    const [first] = [...all].sort((a, b) => a.days - b.days);
    return first === undefined ? [] : [{ machine: name, path: first.path, daysLeft: first.days }];
  });
}
