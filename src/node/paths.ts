// Paths on machines, as in kubeadm where it has one. Certificates are in pki/names.ts.
// Each export is also a shell variable of the same name in the scripts (scripts/script.ts): rename both or neither.

/** systemd units. */
export const UNITS_DIR = '/etc/systemd/system';
/** quorate's scripts. */
export const SCRIPTS_DIR = '/usr/local/lib/quorate';
/** quorate's own binaries on adopted hosts, outside PATH. */
export const TOOLS_DIR = `${SCRIPTS_DIR}/bin`;

/** Static pods of a control plane. */
export const MANIFESTS_DIR = '/etc/kubernetes/manifests';
export const API_SERVER_MANIFEST = `${MANIFESTS_DIR}/kube-apiserver.yaml`;
export const ETCD_MANIFEST = `${MANIFESTS_DIR}/etcd.yaml`;
export const ETCD_DATA_DIR = '/var/lib/etcd';
/** Flags of a member's first start, one on each line. Beside the data, so that they are lost together with it. */
export const FIRST_START_PATH = `${ETCD_DATA_DIR}/first-start`;
/** The file's name after the first start. Founding members that start later read the initial cluster from it. */
export const FIRST_START_DONE_PATH = `${FIRST_START_PATH}.done`;
export const FIRST_START_SOCKET = `${FIRST_START_PATH}.sock`;
/** Copies of the certificates and keys that etcd reads, for its user. They are made again at each start. */
export const ETCD_KEYS_DIR = '/run/quorate/etcd';
/** Prepares ETCD_DATA_DIR and ETCD_KEYS_DIR (control-plane/etcd-files.ts). */
export const PREPARE_ETCD_PATH = `${SCRIPTS_DIR}/prepare-etcd`;
export const APISERVER_CONFIG_DIR = '/etc/kubernetes/kube-apiserver';
export const AUDIT_POLICY_PATH = `${APISERVER_CONFIG_DIR}/audit-policy.yaml`;
export const AUTHENTICATION_CONFIG_PATH = `${APISERVER_CONFIG_DIR}/authentication.yaml`;
export const ADMISSION_CONFIG_PATH = `${APISERVER_CONFIG_DIR}/admission.yaml`;
export const SCHEDULER_CONFIG_DIR = '/etc/kubernetes/kube-scheduler';
export const SCHEDULER_CONFIG_PATH = `${SCHEDULER_CONFIG_DIR}/config.yaml`;
export const AUDIT_LOG_DIR = '/var/log/kubernetes/audit';
export const CONTAINERD_CONFIG_PATH = '/etc/containerd/config.toml';
export const CONTAINERD_SOCKET = '/run/containerd/containerd.sock';
export const HAPROXY_CONFIG_PATH = '/etc/haproxy/haproxy.cfg';
export const NGINX_CONFIG_PATH = '/etc/nginx/nginx.conf';
export const KEEPALIVED_CONFIG_PATH = '/etc/keepalived/keepalived.conf';
/** Has a file with keepalived's state for each virtual IP. */
export const VRRP_STATE_DIR = '/run/quorate-vrrp';
/** A file for each unfinished step of an endpoint change (change/endpoint/). */
export const ENDPOINT_PENDING_DIR = '/var/lib/quorate/endpoint/pending';
/** What an endpoint change has replaced. */
export const ENDPOINT_SAVED_DIR = '/var/lib/quorate/endpoint/saved';
export const HAPROXY_STATS_SOCKET = '/var/lib/haproxy/stats';
export const NODE_BALANCER_CONFIG_PATH = '/etc/quorate/node-balancer.cfg';
export const NODE_BALANCER_SOCKET = '/run/quorate-node-balancer/stats';
/** The pod network's configuration for containerd. The node is Ready once it exists. */
export const CONFLIST_PATH = '/etc/cni/net.d/10-flannel.conflist';
/** Cilium's agent writes it when it is ready. containerd takes the first file. */
export const CILIUM_CONFLIST_PATH = '/etc/cni/net.d/05-cilium.conflist';
/** Makes new pods wait while a node changes its pod network. */
export const HOLD_CONFLIST_PATH = '/etc/cni/net.d/00-hold.conflist';
export const HOLD_PLUGIN_PATH = '/opt/cni/bin/hold-pods';
/** Where flanneld writes the subnet that it has leased for the node. */
export const FLANNEL_LEASE_PATH = '/run/flannel/subnet.env';

/** Packages create it when their update needs a reboot, and list themselves in its .pkgs. */
export const REBOOT_REQUIRED_PATH = '/run/reboot-required';
export const BOOT_DIR = '/boot';

export const PROC_SYS = '/proc/sys';
export const SYS_NET = '/sys/class/net';
/** quorate's nftables tables as nft listed them once they were loaded, in files named FAMILY-TABLE. */
export const LOADED_TABLES_DIR = '/run/quorate-network';
/** Kernel settings as they were before the cluster (scripts/lib/kernel.sh). */
export const FORMER_SETTINGS_PATH = '/var/lib/quorate/kernel-settings';

/** Name of the cluster that the machine belongs to. */
export const CLUSTER_PATH = '/etc/quorate/cluster';
/** Marks a host of an adopted cluster (layout.ts). Releases that cannot adopt ignore it, and see a foreign host. */
export const ADOPTED_PATH = '/etc/quorate/adopted';
/** On a host from the first file of its `kubeadm join` until the join is complete. Lists what a failed join deletes. */
export const JOINING_PATH = '/etc/quorate/joining';
/** On a kubeadm host from the first change of its upgrade until it is healthy. */
export const UPGRADING_PATH = '/etc/quorate/upgrading';
/** The same for the patch release of etcd before such an upgrade. */
export const UPGRADING_ETCD_PATH = '/etc/quorate/upgrading-etcd';
/** With a component's name and `.yaml`: its manifest while the machine is leaving the cluster. */
export const STOPPED_MANIFEST_PREFIX = '/etc/quorate/stopped-';
/** The new programs and the rollback state of such an upgrade. */
export const KUBEADM_STATE_DIR = '/var/lib/quorate/kubeadm';
/** The binaries and packages of the versions that a kubeadm host is about to get. */
export const KUBEADM_STAGE_DIR = `${KUBEADM_STATE_DIR}/new`;
/** The complete cluster.yaml, on every control plane and in every backup. */
export const CLUSTER_FILE_PATH = '/etc/quorate/cluster.yaml';
/** The machines of the cluster: `name address`, one a line. */
export const MACHINES_PATH = '/etc/quorate/machines';
/** Proxies as environment variables, for services. Only root may read it. */
export const PROXY_PATH = '/etc/quorate/proxy.env';
/** Written once the cluster has formed. From then on, a member's empty disk means data loss. */
export const FORMED_PATH = '/etc/quorate/formed';
/** Certificates of stand-ins for lost members (ADR 0013). They exist until the recovery is complete. */
export const STAND_IN_DIR = '/etc/quorate/stand-in';
/** Programs and data of stand-ins, on a real disk as for every member. */
export const STAND_IN_DATA_DIR = '/var/lib/quorate/stand-in';
/** Held while an operator or one of its own timers changes the machine. */
export const OPERATOR_LOCK_PATH = '/run/quorate/operator.lock';

/** A copy of each file that quorate has written. One that differs from its copy was changed by hand. */
export const WRITTEN_DIR = '/var/lib/quorate/written';
/** What spec.hostFiles and spec.hostSysctls have replaced (scripts/lib/originals.sh). */
export const ORIGINALS_DIR = '/var/lib/quorate/originals';
/** The content of a host file, until it is in its place. */
export const STAGED_HOST_FILE = `${ORIGINALS_DIR}/staged`;

/** A machine's previous state, kept until a change is verified (change/own/rollback-state.ts). */
export const LAST_GOOD_DIR = '/var/lib/quorate/last-good';
/** Written last. Without this marker the copy is incomplete. */
export const LAST_GOOD_MARK = `${LAST_GOOD_DIR}/complete`;

export const BACKUP_CONFIG_DIR = '/etc/quorate/backup';
/** age recipients that backups are encrypted to, one a line. */
export const RECIPIENTS_PATH = `${BACKUP_CONFIG_DIR}/recipients`;
/** An age identity with a passphrase, if the cluster has one. */
export const LOCKED_IDENTITY_PATH = `${BACKUP_CONFIG_DIR}/identity.age`;
/** The backup keys that quorate has created, unless the user keeps the keys or has a passphrase. */
export const BACKUP_KEYS_PATH = `${BACKUP_CONFIG_DIR}/private-keys`;
/** The cluster that the machine's backups belong to (BackupOwner). */
export const BACKUP_OWNER_PATH = `${BACKUP_CONFIG_DIR}/owner.json`;
/** A digest of the bucket's settings, once an upload with them has succeeded. */
export const BUCKET_TRIED_PATH = `${BACKUP_CONFIG_DIR}/bucket-tried`;
export const S3_CREDENTIALS_PATH = `${BACKUP_CONFIG_DIR}/s3-credentials`;
/** The private CA of the bucket's certificate, if there is one. */
export const S3_CA_PATH = `${BACKUP_CONFIG_DIR}/s3-ca.crt`;
/** state.json (BackupState) and rehearsal.json (RehearsalState). */
export const BACKUP_STATE_DIR = '/var/lib/quorate/backup';
/** Unencrypted etcd snapshots, left by upgrades with earlier releases or by a killed restore. */
export const PLAIN_SNAPSHOTS = '/var/lib/quorate/snapshots/before-v*.db* /var/lib/quorate/restore/snapshot.db';
/** RenewalState as JSON. */
export const RENEWAL_STATE_PATH = '/var/lib/quorate/renewal/state.json';
/** NAME.json (JobRecord) for each scheduled job that is running or has failed. */
export const JOBS_DIR = '/var/lib/quorate/jobs';
/** Where systemd notes when a persistent timer has fired. */
export const TIMER_STAMPS = '/var/lib/systemd/timers';
/** Metrics that quorate's own node exporter reads. They are in memory, so that a hung disk blocks no scrape. */
export const MACHINE_METRICS_DIR = '/run/quorate-metrics';
/** Those that must outlast a reboot. */
export const KEPT_METRICS_DIR = '/var/lib/quorate/metrics';
/** See facts/hardware-report.ts. */
export const HARDWARE_REPORT_PATH = '/run/quorate-hardware/report.prom';
/** Metrics that Debian's packaged node exporter reads. */
export const TEXTFILE_METRICS_DIR = '/var/lib/prometheus/node-exporter';

/** `{"revision":N}`: where the last restore or recovery continued. Clients here may have seen later revisions. */
export const RESTORED_PATH = '/var/lib/quorate/restored.json';
/** An empty file for each revoked credential. Like backups, it outlasts the cluster on this machine. */
export const REVOCATIONS_DIR = '/var/lib/quorate/revocations';
/** RewindMark as JSON, while a restore or a recovery is unfinished. */
export const REWIND_MARK_PATH = '/var/lib/quorate/unfinished.json';
/** Where a restore keeps the data that it replaces; seconds since the Unix epoch follow. */
export const FORMER_DATA_PREFIX = '/var/lib/etcd/before-restore-';
/** Exists until the restored data is first written to. Until then, that data is not worth keeping. */
export const UNPROVED_MARK = '/var/lib/etcd/restore-unproved';
/** A decrypted backup, while it is rehearsed on a control plane. */
export const REHEARSAL_DIR = '/var/lib/quorate/rehearsal';

/** Where the CNI plugin host-local reserves pod addresses: a directory for each network, a file for each address. */
export const IPAM_DIR = '/run/cni-ipam-state';

export const FILTER_SOURCES_PATH = `${SCRIPTS_DIR}/filter-sources`;
export const APPARMOR_SCRIPT_PATH = `${SCRIPTS_DIR}/apparmor-profile`;

/** local-path-provisioner's default. */
export const LOCAL_VOLUMES_DIR = '/opt/local-path-provisioner';
/** The start of a file that takes the place of a missing volume. */
export const LOST_VOLUME_TEXT = 'quorate: this volume is lost';
/** Beside the volumes, so that keeping a deleted one is a rename. */
export const KEPT_DIR_NAME = '.quorate-deleted';
/** Beside a kept volume whose claim lives on: a file with the name of the node that it has moved to. */
export const MOVED_MARK_NAME = '.moved-to';
/** Has a link to each directory of that name. */
export const KEPT_INDEX_DIR = '/var/lib/quorate/deleted-volumes';
export const KEPT_ENABLED_PATH = '/var/lib/quorate/deleted-volumes/enabled';
/** Binaries and images on their way to this machine or others. */
export const TRANSFER_DIR = '/var/lib/quorate/transfer';
