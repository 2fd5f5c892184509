// kubeadm's file names and fixed identities (cmd/kubeadm/app/constants/constants.go, v1.36).

export const KUBERNETES_DIR = '/etc/kubernetes';
/** etcd's certificates are in etcd/ below it. */
export const PKI_DIR = '/etc/kubernetes/pki';
export const ETCD_PKI_DIR = '/etc/kubernetes/pki/etcd';

/** The key pair that signs and verifies service account tokens. */
export const SA_KEY_PATH = '/etc/kubernetes/pki/sa.key';
export const SA_PUB_PATH = '/etc/kubernetes/pki/sa.pub';

/** In its own directory: the API server's pod mounts the directory and so sees a replaced file. */
export const ENCRYPTION_CONFIG_PATH = '/etc/kubernetes/enc/enc.yaml';

/** The bootstrap token of a node that joins. */
export const BOOTSTRAP_KUBELET_CONF_PATH = '/etc/kubernetes/bootstrap-kubelet.conf';
/** A worker that has it needs no other identity to join. */
export const KUBELET_CONF_PATH = '/etc/kubernetes/kubelet.conf';

/**
 * The kubelet's client certificate. `path` must be a symbolic link to `target`: the kubelet refuses to rotate a regular
 * file (k8s.io/client-go/util/certificate/certificate_store.go).
 */
export const KUBELET_CLIENT_LINK = {
  path: '/var/lib/kubelet/pki/kubelet-client-current.pem',
  target: '/var/lib/kubelet/pki/kubelet-client-initial.pem',
} as const;

/** The kubelet's serving certificate, which it requests itself. quorate writes it only during a CA rotation. */
export const KUBELET_SERVER_LINK = {
  path: '/var/lib/kubelet/pki/kubelet-server-current.pem',
  target: '/var/lib/kubelet/pki/kubelet-server-initial.pem',
} as const;

/** Has RBAC's cluster-admin role, which can be revoked. */
export const CLUSTER_ADMINS = 'kubeadm:cluster-admins';
/** Bypasses RBAC; only in super-admin.conf, for when RBAC itself is broken. */
export const SYSTEM_MASTERS = 'system:masters';

/** The certificate authorities, by their file name below pki/. */
export type CaName = 'ca' | 'etcd/ca' | 'front-proxy-ca';

/** Common name of each CA. */
export const CA_COMMON_NAMES: Readonly<Record<CaName, string>> = {
  ca: 'kubernetes',
  'etcd/ca': 'etcd-ca',
  'front-proxy-ca': 'front-proxy-ca',
};

export const CA_TITLES: Readonly<Record<CaName, string>> = {
  ca: 'cluster CA',
  'etcd/ca': 'etcd CA',
  'front-proxy-ca': 'front-proxy CA',
};

/** Each CA's field in spec.pki. */
export const CA_FIELDS = { ca: 'ca', 'etcd/ca': 'etcdCA', 'front-proxy-ca': 'frontProxyCA' } as const;

export const CA_NAMES = Object.keys(CA_COMMON_NAMES) as readonly CaName[];

/** Absolute path of a certificate below pki/. */
export function certificatePath(name: string): string {
  return `${PKI_DIR}/${name}.crt`;
}

/** Absolute path of a private key below pki/. */
export function keyPath(name: string): string {
  return `${PKI_DIR}/${name}.key`;
}

/** An intermediate CA and its issuers up to the root (chain.ts). A self-signed CA has no such file. */
export function chainPath(name: CaName): string {
  return certificatePath(`${name}-chain`);
}

export const CHAIN_PATHS: readonly string[] = CA_NAMES.map(chainPath);

/** Files that machines share: CAs, the service account key, the encryption configuration. */
export const SHARED_PATHS: readonly string[] = [
  ...CA_NAMES.flatMap((name) => [certificatePath(name), keyPath(name)]),
  SA_KEY_PATH,
  SA_PUB_PATH,
  ENCRYPTION_CONFIG_PATH,
];
