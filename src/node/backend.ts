// What differs on a machine between quorate's own files and kubeadm's.
import { etcdImage } from '../artifacts/catalog.ts';
import { hostPort } from '../core/network/host-port.ts';
import { expectedCertificates } from '../pki/expected.ts';
import { certificatePath, keyPath, PKI_DIR } from '../pki/names.ts';
import { type ServingPort, servingPorts } from '../pki/serving.ts';
import { sharedPathsOf } from '../pki/shared.ts';
import { API_SERVER_PORT, ETCD_CLIENT_PORT } from '../spec/network/ports.ts';
import { byBackend } from '../spec/owners.ts';
import { type ClusterSpec, etcdMachines, type MachineSpec, type Role } from '../spec/types.ts';
import { apiPortOf, type Layout } from './facts/layout.ts';
import { kubeadmPorts } from './kubeadm-pki.ts';
import { API_SERVER_MANIFEST, SCRIPTS_DIR } from './paths.ts';
import ownEtcd from './scripts/lib/backup-etcd.sh';
import kubeadmEtcd from './scripts/lib/backup-etcd-kubeadm.sh';
import ownFiles from './scripts/lib/backup-files.sh';
import kubeadmFiles from './scripts/lib/backup-files-kubeadm.sh';
import ownMember from './scripts/lib/defragment-member.sh';
import kubeadmMember from './scripts/lib/defragment-member-kubeadm.sh';
import ownJobEtcd from './scripts/lib/job-etcd.sh';
import kubeadmJobEtcd from './scripts/lib/job-etcd-kubeadm.sh';
import ownSite from './scripts/lib/renewal-site.sh';
import kubeadmSite from './scripts/lib/renewal-site-kubeadm.sh';

type ScriptValues = (spec: ClusterSpec, machine: MachineSpec) => Readonly<Record<string, string>>;

interface NodeBackend {
  /** The files of scripts/lib/ that the timers' scripts include by these names. */
  readonly library: Readonly<
    Record<'backup-etcd' | 'backup-files' | 'defragment-member' | 'job-etcd' | 'renewal-site', string>
  >;
  readonly checkHaproxyPath: string;
  /** The HTTP statuses of /readyz that HAProxy accepts. */
  readonly readyStatuses: string;
  /** Backups hold the files of these machines, because quorate cannot render them again. */
  readonly rolesWithOwnFiles: readonly Role[];
  /** Lines for the unit that renews certificates. */
  readonly renewalConditions: string;
  apiServer(layout: Layout): Pick<Layout, 'pkiDir' | 'caFile'> & { readonly port: number; readonly manifest: string };
  ports(spec: ClusterSpec, machine: MachineSpec, layout: Layout, pems?: Record<string, string>): readonly ServingPort[];
  /** What quorate tells its scripts. On kubeadm's hosts they discover it. */
  readonly backupPaths?: ScriptValues;
  readonly renewalConstants?: ScriptValues;
  readonly jobConstants?: ScriptValues;
}

const own: NodeBackend = {
  library: {
    'backup-etcd': ownEtcd,
    'backup-files': ownFiles,
    'defragment-member': ownMember,
    'job-etcd': ownJobEtcd,
    'renewal-site': ownSite,
  },
  checkHaproxyPath: `${SCRIPTS_DIR}/check-haproxy`,
  readyStatuses: '200',
  rolesWithOwnFiles: [],
  renewalConditions: `ConditionPathExists=${certificatePath('etcd/ca')}\n`,
  apiServer: () => ({
    pkiDir: PKI_DIR,
    caFile: certificatePath('ca'),
    port: API_SERVER_PORT,
    manifest: API_SERVER_MANIFEST,
  }),
  ports: servingPorts,
  backupPaths: ownBackupPaths,
  jobConstants: (spec, machine) =>
    Object.fromEntries(Object.entries(etcdAccess(spec, machine)).map(([name, value]) => [name.toUpperCase(), value])),
  renewalConstants: (spec, machine) => {
    // Kubelets renew their own certificates.
    const renewed = expectedCertificates(spec, machine).filter(({ kind }) => kind !== 'kubelet');
    return { CERTIFICATES: renewed.map(({ name, path, issuer }) => `${name} ${path} ${issuer}`).join('\n') };
  },
};

const kubeadm: NodeBackend = {
  library: {
    'backup-etcd': kubeadmEtcd,
    'backup-files': kubeadmFiles,
    'defragment-member': kubeadmMember,
    'job-etcd': kubeadmJobEtcd,
    'renewal-site': kubeadmSite,
  },
  // The load balancer outlasts `quorate release`, so it needs none of quorate's directories.
  checkHaproxyPath: '/etc/keepalived/quorate-check-haproxy',
  // An owner may have switched off anonymous requests. A response to one then shows only that the server is alive.
  readyStatuses: '200,401',
  rolesWithOwnFiles: ['control-plane', 'etcd'],
  renewalConditions: '',
  apiServer: (layout) => {
    const manifest = layout.components['kube-apiserver']?.manifest ?? API_SERVER_MANIFEST;
    return { pkiDir: layout.pkiDir, caFile: layout.caFile, port: apiPortOf(layout), manifest };
  },
  ports: (_spec, machine, layout, pems) => kubeadmPorts(machine, layout, pems),
};

export const nodeBackend = byBackend({ own, kubeadm });

/** A component lists every path that it can have. */
export const CHECK_HAPROXY_PATHS: readonly string[] = [own.checkHaproxyPath, kubeadm.checkHaproxyPath];

function etcdAccess(spec: ClusterSpec, machine: MachineSpec): Readonly<Record<string, string>> {
  const isExternal = !etcdMachines(spec).some(({ name }) => name === machine.name);
  // A machine without a member uses any member, with the API server's client certificate.
  const hosts = isExternal ? etcdMachines(spec).map(({ address }) => address) : ['127.0.0.1'];
  const client = isExternal ? 'apiserver-etcd-client' : 'etcd/healthcheck-client';
  return {
    etcd_endpoints: hosts.map((host) => `https://${hostPort(host, ETCD_CLIENT_PORT)}`).join(' '),
    etcd_cacert: certificatePath('etcd/ca'),
    etcd_cert: certificatePath(client),
    etcd_key: keyPath(client),
  };
}

function ownBackupPaths(spec: ClusterSpec, machine: MachineSpec): Readonly<Record<string, string>> {
  return {
    etcd_image: etcdImage(spec),
    ...etcdAccess(spec, machine),
    // Relative to the root directory, as in the archive.
    shared_files: sharedPathsOf(spec, machine)
      .map((path) => path.slice(1))
      .join(' '),
  };
}
