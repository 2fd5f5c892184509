// What is known about a machine.

import type { CgroupFacts } from './cgroup-facts.ts';
import type { EndpointFacts } from './endpoint-facts.ts';
import type { HardwareReport } from './hardware-report.ts';
import type { HostFacts } from './host-facts.ts';
import type { JobName, JobRecord } from './jobs.ts';
import type { AdoptedMark, Layout, LayoutComponentName } from './layout.ts';
import type { OperatorLock } from './lock-holder.ts';
import type { RewindMark } from './rewind-mark.ts';

/** Installed programs by path, as JSON. */
export const BINARIES_STAMP = '/usr/local/share/quorate/binaries.json';

/** containerd's label for images that the kubelet must keep. */
export const PINNED_LABEL = 'io.cri-containerd.pinned';

export interface Permissions {
  readonly mode: number;
  /** The user ID, unless it is root's. */
  readonly owner?: number;
}

export interface FileState extends Permissions {
  /** Hex SHA-256. */
  readonly sha256: string;
  /** Last change of the content, milliseconds since the Unix epoch. */
  readonly mtimeMs: number;
  /** Another program has saved it with the same settings. The digest and the time are those of quorate's copy. */
  readonly isReformatted?: true;
}

/** A unit that has restarted counts as running once it has stayed up this long. */
export const STABLE_MS = 10_000;

/** A systemd unit on a machine. */
export interface UnitState {
  readonly active: boolean;
  readonly enabled: boolean;
  /** Its file exists, and it is neither enabled nor masked. */
  readonly isDisabled?: true;
  /** Last start or reload, milliseconds since the Unix epoch, or 0. */
  readonly activeSinceMs: number;
  /** systemd's word: active, inactive, failed, activating … */
  readonly state: string;
  /** How often systemd has restarted it, if it keeps exiting. Between two exits such a unit is active. */
  readonly crashes?: number;
  /** systemd is about to start it, as during a boot. */
  readonly isQueued?: true;
}

/** The last backup of a control plane, written by jobs/backup.sh. Times are ISO 8601. */
export interface BackupState {
  readonly lastAttempt: string;
  readonly outcome: 'running' | 'ok' | 'failed';
  /** When the newest successful snapshot was taken, and the file name of its archive. */
  readonly lastSuccess?: string;
  readonly archive?: string;
  /** Size of that archive. */
  readonly sizeBytes?: number;
  /** The bucket that got that archive (bucketUrl). Empty without a bucket; earlier releases did not record it. */
  readonly uploadedTo?: string;
  /** While a retry runs, that of the attempt before it. */
  readonly error?: string;
  /** The attempt is an automatic retry, which may only upload an earlier snapshot. */
  readonly isRetry?: boolean;
  /** When the newest of the backups was taken that were removed for lack of space. */
  readonly removedUpTo?: string;
}

/** A backup that a control plane has made. */
export interface SuccessfulBackup {
  readonly machine: string;
  /** When its snapshot was taken, ISO 8601. */
  readonly takenAt: string;
  readonly archive: string;
  readonly sizeBytes: number;
}

/** The result of `quorate backup rehearse`, stored on control planes. Times are ISO 8601. */
export interface RehearsalState {
  readonly at: string;
  readonly outcome: 'ok' | 'failed';
  readonly archive: string;
  readonly takenAt?: string;
  /** Until an API server answered. */
  readonly restoreMs?: number;
  readonly error?: string;
}

/** The last renewal of certificates, written by jobs/renew-certificates.sh. Times are ISO 8601. */
export interface RenewalState {
  readonly lastAttempt: string;
  /** postponed: the cluster was unhealthy or being changed. It is retried. */
  readonly outcome: 'ok' | 'failed' | 'postponed';
  /** kubeadm's names. */
  readonly renewed: readonly string[];
  readonly error?: string;
}

/** Kubernetes or etcd that quorate has not installed. */
export interface ForeignData {
  readonly name: string;
  /** A path or a process. */
  readonly place: string;
}

/** A foreign process that listens on the port of a component. */
export interface PortHolder {
  readonly component: LayoutComponentName;
  readonly port: number;
  readonly pid: number;
  readonly program: string;
  /** The systemd service that it runs in. */
  readonly unit?: string;
  readonly isInPod?: boolean;
}

export interface Disk {
  /** The first of the cluster's directories on this disk. */
  readonly path: string;
  /** The other cluster directories on this disk. */
  readonly otherPaths?: readonly string[];
  readonly mountPoint: string;
  /** If that is a bind mount: where the whole file system is mounted. */
  readonly wholeMountPoint?: string;
  readonly sizeBytes: number;
  readonly freeBytes: number;
  /** Absent where the file system has no fixed number of inodes. */
  readonly inodes?: { readonly total: number; readonly free: number };
  readonly isReadOnly?: true;
}

export interface LinkNetwork {
  readonly device: string;
  readonly cidr: string;
}

/** Read by one script in each observation (cluster/machines/facts.sh). */
export interface MachineFacts extends CgroupFacts, HardwareReport {
  readonly hostname: string;
  /** On a control plane: the machines and nodes that it was last told of. */
  readonly admitted?: readonly { readonly name: string; readonly address: string }[];
  readonly os: { readonly id: string; readonly versionId: string; readonly name: string };
  readonly kernel: string;
  /** Go's name: amd64, arm64. */
  readonly arch: string;
  readonly machineId: string;
  readonly bootId: string;
  readonly cpus: number;
  readonly memoryBytes: number;
  /** The file systems of /var/lib, etcd, images, the kubelet, logs and backups, each once. */
  readonly disks: readonly Disk[];
  /** Directories whose file system does not respond: `/var/lib/etcd: Input/output error`. */
  readonly unmeasured?: readonly string[];
  /** false: OOM scores cannot be lowered, and containerd and the kubelet have to know. */
  readonly hasCapSysResource: boolean;
  /** Hard limit of open files. */
  readonly nofileHard: number;
  readonly interface: string;
  /** All but loopback and those of pods. */
  readonly interfaces?: readonly string[];
  /** IPv4 addresses, including the virtual IP while the machine holds it. */
  readonly addresses: readonly string[];
  /** The IPv4 networks that the machine reaches without a router. Absent if `ip` lists nothing. */
  readonly networks?: readonly LinkNetwork[];
  /** The global IPv6 addresses of `interface`. */
  readonly addresses6?: readonly string[];
  /** Interfaces on which the kernel has learnt an IPv6 default route from a router. */
  readonly advertisedInterfaces?: readonly string[];
  /** Lower bound of the offset from the operator's clock, milliseconds. Positive: ahead. */
  readonly clockSkewMs: number;
  /** With a skew: how much larger it may be, because reading it took this long. */
  readonly clockSlackMs?: number;
  /** Of the interface with the machine's address. */
  readonly mtu?: number;
  /** The ids of user and group `etcd`, if both exist. */
  readonly etcdUser?: { readonly uid: number; readonly gid: number };
  /** By absolute path. */
  readonly files: Readonly<Record<string, FileState>>;
  /** Observed directories that others than root can write to, by absolute path. */
  readonly openDirectories?: Readonly<Record<string, Permissions>>;
  /** The default directory of local volumes exists, and is not root's alone. */
  readonly hasOpenVolumes?: true;
  readonly units: Readonly<Record<string, UnitState>>;
  /** Drop-ins of the observed units by path, with the names of their settings. */
  readonly dropIns?: Readonly<Record<string, readonly string[]>>;
  /** PEM by absolute path. For kubeconfigs the embedded client certificate. */
  readonly certificates: Readonly<Record<string, string>>;
  /** PEM of the CA bundles in kubeconfigs, by absolute path. */
  readonly embeddedCas: Readonly<Record<string, string>>;
  /** References in containerd's k8s.io namespace. Empty while containerd is down. */
  readonly images: readonly string[];
  /** Why containerd did not list its images. */
  readonly runtimeFault?: 'timeout' | 'error';
  /** Images that the kubelet's garbage collection does not delete. */
  readonly pinnedImages: readonly string[];
  /** nftables tables, such as `inet quorate`. Absent if nft cannot list them. */
  readonly tables?: readonly string[];
  /** Tables whose rules differ from those that were loaded. */
  readonly alteredTables?: readonly string[];
  /** Interfaces that lack the filter of network/source-filter.ts, on a machine that has its script. */
  readonly unfilteredInterfaces?: readonly string[];
  /** Current values of the sysctls that quorate sets, if the machine has them and may change them. */
  readonly sysctls?: Readonly<Record<string, string>>;
  /** Kernel modules that the machine can load on demand but has not loaded. */
  readonly unloadedModules?: readonly string[];
  /** Paths of installed programs that are gone. They are not among `binaries`. */
  readonly deletedBinaries?: readonly string[];
  /** Paths of `binaries` whose content has changed since they were installed. */
  readonly alteredBinaries?: readonly string[];
  /** On an adopted host: etcdctl or etcdutl was deleted. */
  readonly lacksTools?: true;
  /** Files that etcd's user has no copy of, while etcd runs. */
  readonly missingEtcdKeys?: readonly string[];
  /** Installed programs by path. sha256 is hex. */
  readonly binaries: Readonly<Record<string, { readonly version: string; readonly sha256: string }>>;
  /** Each API server's status in the machine's HAProxy: UP, DOWN, `UP 1/2` … */
  readonly backends: Readonly<Record<string, string>>;
  /** keepalived's state by virtual IP: MASTER, BACKUP or FAULT. Earlier releases of quorate do not record it. */
  readonly vrrpStates?: Readonly<Record<string, string>>;
  /** keepalived is configured, and no process listens for VRRP. */
  readonly lacksVrrpSocket?: true;
  /** Installed Debian packages, of those that quorate may need or spec.hostPackages lists. */
  readonly packages: readonly string[];
  /** Absent where spec.hostFiles, hostSysctls and hostModules ask for nothing, and have left nothing. */
  readonly host?: HostFacts;
  /** Name of the cluster that the machine belongs to. */
  readonly cluster?: string;
  /** The cluster that adopted the machine. */
  readonly adopted?: AdoptedMark;
  readonly layout: Layout;
  /** Absent once the machine belongs to a cluster of quorate. */
  readonly foreign?: readonly ForeignData[];
  /**
   * True if the etcd member still has its first WAL file. Without a WAL etcd starts empty
   * (server/etcdserver/bootstrap.go, haveWAL); a WAL that begins later does not count.
   */
  readonly hasEtcdData: boolean;
  /** The disk for etcd's data is configured, and not mounted. */
  readonly isEtcdDiskAway?: boolean;
  readonly portHolders?: readonly PortHolder[];
  /** `etcd` and `kube-apiserver`, if the cluster's own run. */
  readonly running: readonly string[];
  /** When its init, control plane components, kube-proxy and flanneld started, in epoch ms by its clock. */
  readonly startedMs?: Readonly<Record<string, number>>;
  /** When a static pod's manifest was last added or removed, in epoch ms. */
  readonly manifestsChangedMs?: number;
  /** The pod subnets that it routes through flannel. */
  readonly flannelRoutes?: readonly string[];
  /** How many IPv4 pod addresses are reserved, and how many of them no pod has. */
  readonly podAddresses?: { readonly reserved: number; readonly unused: number };
  /** Whether the image that its Cilium agent runs from has Envoy. Absent while no agent runs. */
  readonly hasEnvoy?: boolean;
  /** Absent on a machine without kubeconfigs and load balancer. */
  readonly endpoint?: EndpointFacts;
  readonly backup?: BackupState;
  /** The last backup of another control plane that quorate has copied here. */
  readonly backupCopy?: SuccessfulBackup;
  /** The archives of these two that the directory of backups lacks. */
  readonly missingBackups?: readonly string[];
  readonly rehearsal?: RehearsalState;
  readonly renewal?: RenewalState;
  /** It may be stale: see unfinishedRewind. */
  readonly rewind?: RewindMark;
  /** It may have expired: see observeRun. */
  readonly lock?: OperatorLock;
  /** The scheduled jobs that are running or have failed. */
  readonly jobs?: Readonly<Partial<Record<JobName, JobRecord>>>;
}

/** Paths of installed programs that were deleted or changed. */
export function damagedBinaries({ deletedBinaries = [], alteredBinaries = [] }: MachineFacts): readonly string[] {
  return [...deletedBinaries, ...alteredBinaries];
}

/** systemctl failed on the machine (facts.sh), so the unit may or may not run. */
export function isUnitUnread(unit: UnitState | undefined): boolean {
  return unit?.state === 'unknown';
}
