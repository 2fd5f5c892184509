// The etcd member of a control plane as a static pod.
import { etcdImage } from '../../artifacts/catalog.ts';
import { hostPort } from '../../core/network/host-port.ts';
import { caBundleDigest } from '../../pki/inspect.ts';
import { certificatePath, ETCD_PKI_DIR } from '../../pki/names.ts';
import { ETCD_CLIENT_PORT, ETCD_METRICS_PORT, ETCD_PEER_PORT } from '../../spec/network/ports.ts';
import type { ClusterSpec, MachineSpec } from '../../spec/types.ts';
import type { MachineFacts } from '../facts/facts.ts';
import { failoverTimings } from '../failover.ts';
import type { KubeObject } from '../object.ts';
import { ETCD_DATA_DIR, ETCD_KEYS_DIR, FIRST_START_SOCKET, PREPARE_ETCD_PATH, SCRIPTS_DIR } from '../paths.ts';
import { CIPHER_FLAG } from './cipher-suites.ts';
import { memoryLimit } from './memory-limits.ts';
import { withExtraArgs } from './settings.ts';
import { type Flags, type HostMount, staticPod } from './static-pod.ts';

/** How a member gets its data at its first start. */
export interface EtcdBootstrap {
  /** Unique to each new or restored cluster, so that members of an older cluster are refused. */
  readonly etcdToken: string;
  /** new: all members start together. existing: it joins a running cluster. */
  readonly initialClusterState: 'new' | 'existing';
  /** Value of --initial-cluster. */
  readonly initialCluster: string;
}

/** `cp1=https://10.87.0.11:2380,cp2=…` */
export function initialCluster(machines: readonly Pick<MachineSpec, 'name' | 'address'>[]): string {
  return machines.map((machine) => `${machine.name}=${peerURL(machine)}`).join(',');
}

/** The largest size that etcd's documentation suggests. The default of 2 GiB ends in a read-only cluster. */
export const QUOTA_BACKEND_BYTES = 8 * 1024 ** 3;

/** Reading 8 GiB at 10 MB/s, the slowest disk in etcd's documentation, takes 14 minutes. */
const START_S = 960;

/** UID and GID (etcd's port number) that quorate uses if the machine has no `etcd` user and the ID is free. */
export const ETCD_ID = 2379;

const DATA_MOUNT: HostMount = { name: 'etcd-data', path: ETCD_DATA_DIR, type: 'DirectoryOrCreate' };
const KEYS_MOUNT: HostMount = { name: 'etcd-certs', path: ETCD_KEYS_DIR, type: 'DirectoryOrCreate' };

export function etcdPod(spec: ClusterSpec, machine: MachineSpec, facts: MachineFacts): KubeObject {
  const target = { host: '127.0.0.1', scheme: 'HTTP' } as const;
  const user = facts.etcdUser ?? { uid: ETCD_ID, gid: ETCD_ID };
  return staticPod({
    timeFactor: spec.timeFactor,
    component: 'etcd',
    annotations: { 'kubeadm.kubernetes.io/etcd.advertise-client-urls': clientURL(machine) },
    image: etcdImage(spec),
    flags: etcdFlags(spec, machine),
    probePort: ETCD_METRICS_PORT,
    startup: { ...target, path: '/readyz' },
    startupSeconds: START_S,
    liveness: { ...target, path: '/livez' },
    readiness: { ...target, path: '/readyz' },
    // kubeadm asks for 100m, less than half of the API server's share. A busy machine then starves etcd first, and
    // its API server stops being ready. All requests together still fit into one CPU.
    requests: { cpu: '300m', memory: '100Mi' },
    memoryLimit: memoryLimit('etcd', spec, facts),
    // etcd rereads its certificates for every connection, but reads its CA bundle only at startup.
    readsAtStart: [caBundleDigest(facts.certificates[certificatePath('etcd/ca')])],
    // Mounts the etcd user's copies of the certificates at the usual paths: users run etcdctl in this pod.
    mounts: [DATA_MOUNT, { ...KEYS_MOUNT, mountPath: ETCD_PKI_DIR, readOnly: true }],
    user,
    // Runs inside the pod, because by then the old etcd process has exited and writes no more root-owned files.
    preparation: {
      name: 'prepare',
      command: ['/usr/bin/sh', PREPARE_ETCD_PATH, String(user.uid), String(user.gid)],
      capabilities: ['CHOWN', 'DAC_OVERRIDE', 'FOWNER', 'SETGID', 'SETUID'],
      mounts: [
        DATA_MOUNT,
        KEYS_MOUNT,
        { name: 'etcd-pki', path: ETCD_PKI_DIR, readOnly: true },
        ...machinePrograms(facts),
      ],
    },
  });
}

/**
 * etcd's image has no shell. Not all of /usr, which would hide the image's /usr/local/bin/etcd. The loader of amd64
 * programs is in /lib64, that of arm64 in /lib.
 */
function machinePrograms({ arch }: MachineFacts): readonly HostMount[] {
  return [
    { name: 'scripts', path: SCRIPTS_DIR, readOnly: true },
    { name: 'usr-bin', path: '/usr/bin', readOnly: true },
    { name: 'usr-lib', path: '/usr/lib', readOnly: true },
    { name: 'lib', path: '/usr/lib', mountPath: '/lib', readOnly: true },
    ...(arch === 'amd64' ? [{ name: 'lib64', path: '/usr/lib64', mountPath: '/lib64', readOnly: true }] : []),
  ];
}

/**
 * `certificates`: the directory where etcd finds its own. No --auto-compaction-*, because the API server compacts every
 * five minutes, and never --unsafe-no-fsync.
 */
export function etcdFlags(spec: ClusterSpec, machine: MachineSpec, certificates: string = ETCD_PKI_DIR): Flags {
  return {
    name: machine.name,
    'data-dir': ETCD_DATA_DIR,
    ...urlFlags(machine),
    // Without data, etcd exits: it may neither bootstrap a cluster nor rejoin under its old identity (ADR 0021).
    'initial-cluster': initialCluster([machine]),
    'initial-cluster-state': 'existing',
    'cert-file': `${certificates}/server.crt`,
    'key-file': `${certificates}/server.key`,
    'trusted-ca-file': `${certificates}/ca.crt`,
    'client-cert-auth': 'true',
    'peer-cert-file': `${certificates}/peer.crt`,
    'peer-key-file': `${certificates}/peer.key`,
    'peer-trusted-ca-file': `${certificates}/ca.crt`,
    'peer-client-cert-auth': 'true',
    ...etcdExtraFlags(spec),
  };
}

/** Flags of the one-time run that creates a member's data (prepare-etcd.sh). Clients cannot reach that run. */
export function firstStartFlags(spec: ClusterSpec, machine: MachineSpec, bootstrap: EtcdBootstrap): Flags {
  return {
    ...etcdFlags(spec, machine, ETCD_KEYS_DIR),
    'initial-cluster': bootstrap.initialCluster,
    'initial-cluster-state': bootstrap.initialClusterState,
    'initial-cluster-token': bootstrap.etcdToken,
    'listen-client-urls': `unix://${FIRST_START_SOCKET}`,
    // The first snapshot records the voters (ADR 0014), and ends this run.
    'snapshot-count': '1',
  };
}

/**
 * A member snapshots its list of voters after this many entries. With upstream's 10,000 a small cluster needs an hour
 * for that, and a member that restarts twice before then uses an outdated list (etcd 3.6; ADR 0014).
 */
const SNAPSHOT_COUNT = 1_000;

/** Flags beyond kubeadm's own. kubeadm's record contains them too. */
export function etcdExtraFlags(spec: ClusterSpec): Flags {
  const timings = failoverTimings(spec);
  const own = {
    // A member compares its data with its peers before it serves: kubeadm and k3s switch it on too.
    'feature-gates': 'InitialCorruptCheck=true',
    // kubeadm has 5s. API servers ask for progress when a read needs it.
    'watch-progress-notify-interval': '30s',
    'quota-backend-bytes': String(QUOTA_BACKEND_BYTES),
    // etcd refuses a choice of ciphers when it only speaks TLS 1.3.
    ...(spec.etcd.extraArgs?.['tls-min-version'] === 'TLS1.3' ? {} : { 'cipher-suites': CIPHER_FLAG }),
    'snapshot-count': String(SNAPSHOT_COUNT),
    'heartbeat-interval': String(timings.etcdHeartbeatMs),
    'election-timeout': String(timings.etcdElectionMs),
  };
  // etcd reads only the last value of a repeated flag.
  const extraArgs = Object.entries(spec.etcd.extraArgs ?? {}).map(([name, value]) => [name, [value].flat().join(',')]);
  return withExtraArgs(own, Object.fromEntries(extraArgs));
}

function urlFlags(machine: MachineSpec): Flags {
  return {
    'advertise-client-urls': clientURL(machine),
    'initial-advertise-peer-urls': peerURL(machine),
    'listen-client-urls': `https://127.0.0.1:${ETCD_CLIENT_PORT},${clientURL(machine)}`,
    'listen-peer-urls': peerURL(machine),
    // Plain HTTP. The firewall only lets machines and pods of the cluster in.
    'listen-metrics-urls': `http://127.0.0.1:${ETCD_METRICS_PORT},http://${hostPort(machine.address, ETCD_METRICS_PORT)}`,
  };
}

export function clientURL(machine: Pick<MachineSpec, 'address'>): string {
  return `https://${hostPort(machine.address, ETCD_CLIENT_PORT)}`;
}

export function peerURL(machine: Pick<MachineSpec, 'address'>): string {
  return `https://${hostPort(machine.address, ETCD_PEER_PORT)}`;
}
