// Layouts of hosts that kubeadm and kubespray set up, for unit tests.
import {
  type ComponentLayout,
  EMPTY_LAYOUT,
  type InstalledProgram,
  type Layout,
} from '../../../src/node/facts/layout.ts';
import { VERSION } from '../versions.ts';

export interface HostOptions {
  readonly name?: string;
  readonly address?: string;
  /** The URL in kubelet.conf. */
  readonly server?: string;
  readonly version?: string;
  readonly dataDir?: string;
  readonly port?: number;
  /** More flags of the API server. */
  readonly apiFlags?: Readonly<Record<string, string>>;
  /** Only the first control plane has super-admin.conf. */
  readonly isFirst?: boolean;
}

const MANIFESTS = '/etc/kubernetes/manifests';
const PKI = '/etc/kubernetes/pki';

export function flagsOf(flags: Readonly<Record<string, string>>): ComponentLayout['flags'] {
  return new Map(Object.entries(flags).map(([name, value]) => [name, [value]]));
}

function pod(name: string, tag: string, flags: Readonly<Record<string, string>>): ComponentLayout {
  const image = `registry.k8s.io/${name}:${tag}`;
  return { pid: 900, flags: flagsOf(flags), manifest: `${MANIFESTS}/${name}.yaml`, image };
}

/** Lists the files that flags name, and the static pods. */
function completed(layout: Layout): Layout {
  const components = Object.entries(layout.components);
  const named = components.flatMap(([component, { flags }]) =>
    [...flags].flatMap(([flag, [path = ''] = []]) =>
      path.startsWith('/') && flag !== 'data-dir'
        ? [{ path, kind: 'file' as const, namedBy: `${component} --${flag}` }]
        : [],
    ),
  );
  return {
    ...layout,
    files: named.filter(({ path }, index) => named.findIndex((other) => other.path === path) === index),
    staticPods: Object.fromEntries(components.flatMap(([name, { manifest }]) => (manifest ? [[name, manifest]] : []))),
  };
}

/** A node with held packages and containerd. */
export function kubeadmWorker(options: HostOptions = {}): Layout {
  const { name = 'w1', server = 'https://10.0.0.11:6443', version = VERSION } = options;
  const [kubeconfig, configFile] = ['/etc/kubernetes/kubelet.conf', '/var/lib/kubelet/config.yaml'];
  const held = (program: string): InstalledProgram => ({
    path: `/usr/bin/${program}`,
    package: { manager: 'dpkg', name: program, version: `${version.slice(1)}-1.1`, isHeld: true },
  });
  return completed({
    ...EMPTY_LAYOUT,
    node: { name, kubeconfig, server, configFile, rootDir: '/var/lib/kubelet' },
    runtime: { name: 'containerd', socket: '/var/run/containerd/containerd.sock' },
    components: { kubelet: { pid: 700, unit: 'kubelet.service', flags: flagsOf({ kubeconfig, config: configFile }) } },
    programs: { kubeadm: held('kubeadm'), kubelet: held('kubelet'), kubectl: held('kubectl') },
  });
}

function stackedMember({ name = 'cp1', address = '10.0.0.11', dataDir = '/var/lib/etcd' }: HostOptions) {
  const [clientUrl, peerUrl] = [`https://${address}:2379`, `https://${address}:2380`];
  const client = { certificate: `${PKI}/etcd/healthcheck-client.crt`, key: `${PKI}/etcd/healthcheck-client.key` };
  const etcd = pod('etcd', '3.7.4-0', {
    name,
    'data-dir': dataDir,
    'advertise-client-urls': clientUrl,
    'initial-advertise-peer-urls': peerUrl,
    'listen-client-urls': `https://127.0.0.1:2379,${clientUrl}`,
    'cert-file': `${PKI}/etcd/server.crt`,
    'key-file': `${PKI}/etcd/server.key`,
    'peer-cert-file': `${PKI}/etcd/peer.crt`,
    'peer-key-file': `${PKI}/etcd/peer.key`,
    'trusted-ca-file': `${PKI}/etcd/ca.crt`,
  });
  const urls = { clientUrls: [clientUrl], peerUrls: [peerUrl], metricsUrls: ['http://127.0.0.1:2381'] };
  const member = { name, dataDir, localUrl: 'https://127.0.0.1:2379', ...urls, caFile: `${PKI}/etcd/ca.crt`, client };
  return { etcd, member };
}

/** A control plane with stacked etcd. */
export function kubeadmControlPlane(options: HostOptions = {}): Layout {
  const { name = 'cp1', address = '10.0.0.11', port = 6443, version = VERSION, apiFlags = {} } = options;
  const node = kubeadmWorker({ server: `https://${address}:${port}`, ...options, name });
  const { etcd, member } = stackedMember(options);
  const [certificateFile, keyFile] = [`${PKI}/apiserver.crt`, `${PKI}/apiserver.key`];
  const server = pod('kube-apiserver', version, {
    'advertise-address': address,
    'secure-port': String(port),
    'client-ca-file': `${PKI}/ca.crt`,
    'etcd-servers': member.localUrl,
    'service-account-signing-key-file': `${PKI}/sa.key`,
    'service-cluster-ip-range': '10.96.0.0/12',
    'tls-cert-file': certificateFile,
    'tls-private-key-file': keyFile,
    ...apiFlags,
  });
  const elected = (component: string, file: string) =>
    pod(component, version, { kubeconfig: `/etc/kubernetes/${file}.conf`, 'leader-elect': 'true' });
  const encryptionFile = apiFlags['encryption-provider-config'];
  const admins = (options.isFirst ?? name === 'cp1') ? ['super-admin', 'admin'] : ['admin'];
  return completed({
    ...node,
    components: {
      ...node.components,
      'kube-apiserver': server,
      'kube-controller-manager': elected('kube-controller-manager', 'controller-manager'),
      'kube-scheduler': elected('kube-scheduler', 'scheduler'),
      etcd,
    },
    member,
    apiServer: {
      port,
      advertiseAddress: address,
      etcdServers: [member.localUrl],
      certificateFile,
      keyFile,
      encryptionFile,
    },
    adminKubeconfigs: admins.map((file) => `/etc/kubernetes/${file}.conf`),
  });
}

/** External etcd as a static pod under a standalone kubelet. */
export function kubeadmEtcdHost(options: HostOptions = {}): Layout {
  const { name = 'etcd1' } = options;
  const { etcd, member } = stackedMember({ ...options, name });
  const kubelet = { pid: 700, unit: 'kubelet.service', flags: flagsOf({ config: '/etc/kubelet.yaml' }) };
  const node = { name, configFile: '/etc/kubelet.yaml', rootDir: '/var/lib/kubelet' };
  return completed({ ...kubeadmWorker(options), node, components: { kubelet, etcd }, member });
}

/** kubespray's control plane: plain binaries, /etc/kubernetes/ssl, and etcd as a service with its own member name. */
export function kubesprayControlPlane(options: HostOptions & { readonly member?: string } = {}): Layout {
  const { name = 'node1', address = '10.0.0.11', member: memberName = 'etcd1' } = options;
  const base = kubeadmControlPlane({ ...options, name, apiFlags: { 'client-ca-file': '/etc/kubernetes/ssl/ca.crt' } });
  const ssl = '/etc/ssl/etcd/ssl';
  const client = { certificate: `${ssl}/admin-${name}.pem`, key: `${ssl}/admin-${name}-key.pem` };
  const flags = flagsOf({ name: memberName, 'data-dir': '/var/lib/etcd', 'trusted-ca-file': `${ssl}/ca.pem` });
  const member = { ...stackedMember(options).member, name: memberName, localUrl: `https://${address}:2379` };
  return completed({
    ...base,
    components: { ...base.components, etcd: { pid: 600, unit: 'etcd.service', flags } },
    member: { ...member, metricsUrls: [], caFile: `${ssl}/ca.pem`, client },
    caFile: '/etc/kubernetes/ssl/ca.crt',
    pkiDir: '/etc/kubernetes/ssl',
    programs: { kubeadm: { path: '/usr/local/bin/kubeadm' }, kubelet: { path: '/usr/local/bin/kubelet' } },
  });
}
