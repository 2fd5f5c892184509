// Flags and fields that quorate sets itself, each with the reason. Everything else may be changed in cluster.yaml.
import { durationMs } from '../../upstream/kinds.ts';

export interface OwnedSetting {
  /** The reason, printed after `quorate sets it: `. */
  readonly why: string;
  /** The suggested fix; default: `remove it`. VALUE is replaced with the user's value. */
  readonly instead?: string;
}

export type OwnedNames = Readonly<Record<string, OwnedSetting>>;

export function own(names: string, why: string, instead?: string): OwnedNames {
  const owned = instead === undefined ? { why } : { why, instead };
  return Object.fromEntries(names.split(' ').map((name) => [name, owned]));
}

const CERTIFICATES = 'it issues, renews and replaces the certificates';
const CREDENTIAL = 'it issues and renews the credential';
const SERVICE_SUBNET = own(
  'service-cluster-ip-range',
  'networking.serviceSubnet sets this value',
  'write networking: { serviceSubnet: VALUE }',
);
const LEADER_ELECTION = {
  ...own('leader-elect', 'two active instances would conflict'),
  ...own(
    'leader-elect-resource-lock leader-elect-resource-name leader-elect-resource-namespace',
    'machines are updated one at a time, and two different locks would allow two leaders',
  ),
};

const API_SERVER: OwnedNames = {
  ...own('etcd-servers', 'each API server uses the etcd member of its machine, or all external ones'),
  ...own('etcd-prefix', 'backups and health checks read the data below /registry'),
  ...own('etcd-servers-overrides', 'backups and quorum checks cover one etcd cluster'),
  ...own(
    'etcd-cafile etcd-certfile etcd-keyfile client-ca-file kubelet-client-certificate kubelet-client-key ' +
      'kubelet-certificate-authority proxy-client-cert-file proxy-client-key-file requestheader-client-ca-file',
    CERTIFICATES,
  ),
  ...own(
    'tls-cert-file tls-private-key-file cert-dir',
    CERTIFICATES,
    'write certSANs for more names, or tls-sni-cert-key for one more certificate',
  ),
  ...own(
    'requestheader-allowed-names requestheader-extra-headers-prefix requestheader-group-headers ' +
      'requestheader-uid-headers requestheader-username-headers',
    'aggregated APIs such as metrics rely on these names',
  ),
  ...own(
    'service-account-key-file service-account-signing-key-file service-account-signing-endpoint',
    'it creates the token signing key and copies it to all control planes',
    'to replace the key, run: quorate certs rotate-sa-key',
  ),
  ...own(
    'encryption-provider-config encryption-provider-config-automatic-reload',
    'it encrypts Secrets, and rotates the key',
    'to replace the key, run: quorate certs rotate-encryption-key',
  ),
  ...SERVICE_SUBNET,
  ...own('advertise-address bind-address', "it is the machine's address", 'write address: VALUE for the machine'),
  ...own('secure-port', 'load balancers and health checks use port 6443'),
  ...own(
    'authorization-config',
    'kubelets need the modes Node and RBAC',
    'write, for example: authorization-mode: Node,RBAC,Webhook',
  ),
  ...own('enable-bootstrap-token-auth', 'machines join with bootstrap tokens'),
  ...own(
    'authentication-config',
    'apiServer.authentication holds this configuration',
    'write apiServer: { authentication: { jwt: … } }',
  ),
  ...own('anonymous-auth', 'only health checks and cluster-info answer anonymous requests'),
  ...own(
    'audit-policy-file',
    'apiServer.auditPolicy holds this configuration',
    'write apiServer: { auditPolicy: { rules: … } }',
  ),
  ...own(
    'admission-control-config-file',
    'apiServer.admission holds this configuration',
    'write apiServer: { admission: { plugins: … } }',
  ),
  ...own('allow-privileged', 'kube-proxy and the pod network run in privileged pods'),
};

const CONTROLLER_MANAGER: OwnedNames = {
  ...own('kubeconfig authentication-kubeconfig authorization-kubeconfig master', CREDENTIAL),
  ...own('cluster-cidr', 'networking.podSubnet sets this value', 'write networking: { podSubnet: VALUE }'),
  ...SERVICE_SUBNET,
  ...own('cluster-name', 'metadata.name sets this value'),
  ...own(
    'allocate-node-cidrs cidr-allocator-type node-cidr-mask-size node-cidr-mask-size-ipv4 node-cidr-mask-size-ipv6',
    'the pod network expects a /24 for each node',
  ),
  ...own(
    'client-ca-file requestheader-client-ca-file root-ca-file cluster-signing-cert-file cluster-signing-key-file',
    CERTIFICATES,
  ),
  ...own(
    'service-account-private-key-file',
    'it creates the token signing key and copies it to all control planes',
    'to replace the key, run: quorate certs rotate-sa-key',
  ),
  ...own('use-service-account-credentials', 'each controller has only the permissions that it needs'),
  ...own('secure-port', 'health checks use port 10257'),
  ...LEADER_ELECTION,
};

const SCHEDULER: OwnedNames = {
  ...own('kubeconfig authentication-kubeconfig authorization-kubeconfig master', CREDENTIAL),
  ...own(
    'config',
    'scheduler.configuration holds this configuration',
    'write scheduler: { configuration: { profiles: … } }',
  ),
  ...own('secure-port', 'health checks use port 10259'),
  ...LEADER_ELECTION,
};

const ETCD: OwnedNames = {
  ...own('name initial-advertise-peer-urls advertise-client-urls', 'members find each other by name and address'),
  ...own('data-dir wal-dir', 'backups, restores and replacements expect the data in /var/lib/etcd'),
  ...own(
    'listen-peer-urls listen-client-urls listen-client-http-urls listen-metrics-urls',
    'the other machines, health checks and the firewall expect these addresses',
  ),
  ...own(
    'initial-cluster initial-cluster-state initial-cluster-token discovery discovery-endpoints discovery-srv ' +
      'discovery-token force-new-cluster',
    'it adds and removes members one at a time, so that the quorum is never lost',
  ),
  ...own(
    'cert-file key-file trusted-ca-file client-cert-auth client-cert-file client-key-file auto-tls peer-cert-file ' +
      'peer-key-file peer-trusted-ca-file peer-client-cert-auth peer-client-cert-file peer-client-key-file peer-auto-tls',
    CERTIFICATES,
  ),
  ...own('unsafe-no-fsync', 'without it, a power failure loses acknowledged writes', 'remove it; use faster disks'),
  ...own('config-file', 'with a file, etcd ignores its flags', 'write its settings as extraArgs'),
};

export const OWNED_FLAGS: Readonly<Record<string, OwnedNames>> = {
  'kube-apiserver': API_SERVER,
  'kube-controller-manager': CONTROLLER_MANAGER,
  'kube-scheduler': SCHEDULER,
  etcd: ETCD,
};

/** Dotted paths below a configuration type. */
export const OWNED_FIELDS: Readonly<Record<string, OwnedNames>> = {
  KubeletConfiguration: {
    ...own('staticPodPath staticPodURL', 'the control plane runs from /etc/kubernetes/manifests'),
    ...own('cgroupDriver', 'the kubelet and containerd must use the same driver'),
    ...own('containerRuntimeEndpoint imageServiceEndpoint', 'containerd listens there'),
    ...own('clusterDomain', 'networking.dnsDomain sets this value', 'write networking: { dnsDomain: VALUE }'),
    ...own(
      'authentication.x509.clientCAFile tlsCertFile tlsPrivateKeyFile rotateCertificates serverTLSBootstrap',
      'it issues the certificates of kubelets, which renew them',
    ),
    ...own(
      'authentication.anonymous.enabled authentication.webhook.enabled authorization.mode',
      'otherwise anyone could run commands in pods',
    ),
    ...own('port enableServer', 'API servers and metrics use port 10250'),
    ...own('registerNode podCIDR', 'nodes register themselves, and the controller manager assigns their pod CIDRs'),
    ...own('registerWithTaints', 'machines[].taints sets the taints', 'write taints: VALUE for the machine'),
  },
  KubeProxyConfiguration: {
    ...own('clientConnection.kubeconfig', CREDENTIAL),
    ...own('clusterCIDR', 'networking.podSubnet sets this value', 'write networking: { podSubnet: VALUE }'),
    ...own('hostnameOverride', "it is the machine's name"),
  },
  KubeSchedulerConfiguration: {
    ...own('clientConnection.kubeconfig', CREDENTIAL),
    ...own(
      'leaderElection',
      'flags set these values',
      'write scheduler: { extraArgs: { leader-elect-lease-duration: … } }',
    ),
  },
  AuthenticationConfiguration: own('anonymous', 'only health checks and cluster-info answer anonymous requests'),
};

/** Flags that were removed before the oldest release that is supported, and what to write instead. */
const FORMER_FLAGS: Readonly<Record<string, string>> = {
  'admission-control': 'write enable-admission-plugins instead',
  'service-account-api-audiences': 'write api-audiences instead',
  'insecure-port': 'remove it: the API server serves TLS only',
  'insecure-bind-address': 'remove it: the API server serves TLS only',
  'basic-auth-file': 'use OIDC: write apiServer: { authentication: { jwt: … } }',
  'policy-config-file': 'write scheduler: { configuration: { profiles: … } }',
  address: 'write bind-address instead',
  port: 'remove it: the component serves TLS only',
  logtostderr: 'remove it: the component always writes to the container log',
  'log-dir': 'remove it: the component always writes to the container log',
  'cloud-provider': 'remove it: run the cloud controller manager of your cloud as a workload',
};

/** Undefined for a flag that never existed. */
export function removedFlagFix(name: string, value: unknown): string | undefined {
  if (name !== 'pod-eviction-timeout') return Object.hasOwn(FORMER_FLAGS, name) ? FORMER_FLAGS[name] : undefined;
  const seconds = Math.ceil((durationMs(value) ?? 300_000) / 1000);
  const flags = ['unreachable', 'not-ready'].map((state) => `default-${state}-toleration-seconds: ${seconds}`);
  return `write apiServer: { extraArgs: { ${flags.join(', ')} } }`;
}
