import type { RecordReading } from '../node/cluster-record.ts';
import type { MeshCertificates } from '../pki/mesh.ts';
import type { ApiUser } from './addons/api-users.ts';
import type { FenceWatcher } from './fencing/fence-watcher.ts';
import type { RebootEntry } from './nodes/reboot-progress.ts';
import type { Move } from './volumes/move-progress.ts';

/** A Node object in short. `roles`: from its node-role labels. `version`: of its kubelet. */
export interface ObservedNode {
  readonly name: string;
  readonly ready: boolean;
  readonly schedulable: boolean;
  /** Why quorate cordoned it; absent when its owner did. */
  readonly cordonedFor?: string;
  readonly roles: readonly string[];
  readonly version: string;
  readonly address: string;
  /** The boot ID in the last report of its kubelet. */
  readonly bootId?: string;
  readonly podSubnet?: string;
  /** flannel has published the node's tunnel in its annotations. */
  readonly hasFlannelTunnel?: true;
  /** Epoch milliseconds. */
  readonly createdMs?: number;
  /** The cloud's ID of the machine. */
  readonly providerID?: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly taints: readonly { readonly key: string; readonly value?: string; readonly effect: string }[];
  readonly reason?: string;
  /** Of a node that is not Ready, in epoch milliseconds. It can be early by the kubelet's reporting interval. */
  readonly lastReadyMs?: number;
  /** DiskPressure, MemoryPressure, PIDPressure. */
  readonly pressures?: readonly string[];
}

export interface ObservedApiServer {
  readonly machine: string;
  readonly ready: boolean;
  /** The HTTP status of a failed /readyz. */
  readonly status?: number;
  readonly detail?: string;
}

export interface ObservedStaticPod {
  readonly ready: boolean;
  /** Digest of the manifest's input (node/control-plane/static-pod.ts); empty if quorate did not write the manifest. */
  readonly digest: string;
  readonly restarts: number;
  /** Epoch milliseconds. */
  readonly unreadySinceMs?: number;
  /** Why its container does not run: CrashLoopBackOff, ImagePullBackOff. */
  readonly waiting?: string;
}

/** Cluster state that changes on its own, without a quorate run. */
export interface KubeState {
  /** Version of the API server that responded. */
  readonly version: string;
  readonly nodes: readonly ObservedNode[];
  /** By component name. `holder`: the leader's machine. */
  readonly leases: Readonly<
    Record<string, { readonly holder: string; readonly renewedMs: number; readonly transitions: number }>
  >;
  /** The last heartbeat of `quorate node fence --watch`. */
  readonly fenceWatcher?: FenceWatcher;
  readonly workloads: readonly {
    readonly kind: 'Deployment' | 'DaemonSet';
    readonly namespace: string;
    readonly name: string;
    readonly desired: number;
    readonly ready: number;
  }[];
  /** Static pods of control planes, by name: `etcd-cp1`. */
  readonly staticPods: Readonly<Record<string, ObservedStaticPod>>;
  /** Nodes with a ready CoreDNS pod, an entry for each pod. */
  readonly dnsNodes: readonly string[];
}

/** What unfinished runs have stored in the cluster. */
export interface RunProgress {
  /** Machines whose applications a run has not seen recover. */
  readonly awaited?: readonly string[];
  /** A run has drained nodes, and has not spread their workloads again. */
  readonly hasSpreadRecord?: boolean;
  /** By machine. */
  readonly reboots?: Readonly<Record<string, RebootEntry>>;
  readonly volumeMoves?: readonly Move[];
}

/** It has no record until the cluster is complete. */
export interface ObservedKube extends KubeState, RecordReading, RunProgress {
  /** Digests of all objects that quorate applied, by `kind/namespace/name`. */
  readonly addons: Readonly<Record<string, string>>;
  readonly misplaced?: readonly MisplacedService[];
  /** Read only if cluster.yaml has a mesh. */
  readonly meshCertificates?: MeshCertificates;
  /** Something beside flannel enforces NetworkPolicies. Read only where the API would otherwise refuse them. */
  readonly hasPolicyEnforcer?: true;
  /** Read only with Cilium. */
  readonly hasEndedOperatorPods?: true;
  /** Objects that hold an address of the API. */
  readonly apiUsers?: readonly ApiUser[];
  /** From kubeadm-config, as YAML. */
  readonly clusterConfiguration?: string;
}

/** A Service of an add-on that has another cluster IP than its clients use. */
export interface MisplacedService {
  /** As in `addons`. */
  readonly key: string;
  readonly actual: string;
  readonly wanted: string;
}
