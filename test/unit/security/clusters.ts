// Two recorded clusters: one as quorate's golden manifests and the benchmark have it, one that does everything wrong.
import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { parseAllDocuments } from 'yaml';
import { renderedMachine } from '../../../scripts/docs/rendered-machine.ts';
import type { FileFacts, Program, ProgramName, SecurityFacts } from '../../../src/security/machine.ts';
import type { ClusterObjects } from '../../../src/security/objects.ts';
import { everyFile, machineOf, makeFacts } from '../node/helpers.ts';
import { REFERENCE } from '../node/reference-cluster.ts';

const OBJECTS = resolve(import.meta.dirname, '../../golden/manifests/3cp-2w/objects.yaml');
const objects = parseAllDocuments(readFileSync(OBJECTS, 'utf8')).map((document) => document.toJS() as object);
const GOLDEN = { cp1: render('cp1'), w1: render('w1') };

/** As the manifests have it, without what else is on a machine. */
export function goldenMachine(name: 'cp1' | 'w1'): SecurityFacts {
  return GOLDEN[name];
}

function render(name: string): SecurityFacts {
  const files = everyFile(REFERENCE, machineOf(REFERENCE, name), makeFacts());
  return renderedMachine(
    name,
    files.map((file) => ({ ...file, content: String(file.content) })),
    objects,
  );
}

type Changes = Readonly<Partial<Record<ProgramName, Readonly<Record<string, string>>>>>;

/** Replaces flags of programs, and the whole configuration of the kubelet if there is one. */
export function changed(machine: SecurityFacts, changes: Changes, kubelet: object = {}): SecurityFacts {
  const programs = Object.entries(machine.programs).map(([name, program]): [string, Program] => {
    const flags = Object.entries(changes[name as ProgramName] ?? {}).map(([flag, value]) => [flag, [value]]);
    const { config } = program.files;
    const files =
      name === 'kubelet' && config !== undefined
        ? { config: { ...config, content: { ...config.content, ...kubelet } } }
        : program.files;
    return [name, { flags: { ...program.flags, ...Object.fromEntries(flags) }, files }];
  });
  return { ...machine, programs: Object.fromEntries(programs) };
}

const SUITES = 'TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256,TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256';
const LOOPBACK = { 'bind-address': '127.0.0.1' };

const ROOT_ONLY = [
  '/etc/kubernetes/admin.conf',
  '/etc/kubernetes/super-admin.conf',
  '/etc/kubernetes/scheduler.conf',
  '/etc/kubernetes/controller-manager.conf',
  '/etc/kubernetes/kubelet.conf',
  '/etc/kubernetes/pki/ca.crt',
  '/etc/kubernetes/pki/ca.key',
  '/etc/kubernetes/pki/etcd/server.key',
  '/etc/cni/net.d/10-flannel.conflist',
  '/etc/systemd/system/kubelet.service',
  '/etc/systemd/system/kubelet.service.d/10-kubeadm.conf',
];

/** The golden machine with every value that the benchmark expects. */
export function hardened(name: 'cp1' | 'w1'): SecurityFacts {
  const machine = changed(
    goldenMachine(name),
    {
      'kube-apiserver': {
        'enable-admission-plugins': 'NodeRestriction,EventRateLimit',
        'service-account-extend-token-expiration': 'false',
        'tls-cipher-suites': SUITES,
      },
      'kube-controller-manager': { ...LOOPBACK, 'terminated-pod-gc-threshold': '1000' },
      'kube-scheduler': LOOPBACK,
    },
    { podPidsLimit: 4096, tlsCipherSuites: SUITES.split(','), seccompDefault: true },
  );
  const own: readonly FileFacts[] = [
    ...ROOT_ONLY.map((path) => ({ path, mode: 0o600, owner: 'root:root' })),
    { path: '/etc/kubernetes/pki/apiserver.crt', mode: 0o644, owner: 'root:root' },
    { path: '/var/lib/etcd', mode: 0o700, owner: 'etcd:etcd', isDirectory: true },
  ];
  const paths = own.map(({ path }) => path);
  return {
    ...machine,
    files: [...machine.files.filter(({ path }) => !paths.includes(path)), ...own],
    caDigests: { '/etc/kubernetes/pki/ca.crt': 'a', '/etc/kubernetes/pki/etcd/ca.crt': 'b' },
    providers: ['secretbox', 'identity'],
  };
}

const GATE = 'RotateKubeletServerCertificate=false';

/** Everything that quorate decides is wrong. */
export function careless(): SecurityFacts {
  const machine = hardened('cp1');
  const flags = (values: Readonly<Record<string, string>>): Program => ({
    flags: Object.fromEntries(Object.entries(values).map(([flag, value]) => [flag, [value]])),
    files: {},
  });
  const kubelet = {
    authentication: { anonymous: { enabled: true } },
    authorization: { mode: 'AlwaysAllow' },
    readOnlyPort: 10_255,
    streamingConnectionIdleTimeout: '0s',
    makeIPTablesUtilChains: false,
    eventRecordQPS: 1,
    featureGates: { RotateKubeletServerCertificate: false },
    tlsCipherSuites: ['TLS_RSA_WITH_3DES_EDE_CBC_SHA'],
  };
  return {
    ...machine,
    files: [...machine.files, { path: '/etc/kubernetes/kube-proxy.conf', mode: 0, owner: '' }].map((file) => ({
      ...file,
      mode: 0o777,
      owner: 'nobody:nogroup',
    })),
    programs: {
      etcd: flags({ 'auto-tls': 'true', 'peer-auto-tls': 'true' }),
      'kube-apiserver': flags({
        'token-auth-file': '/tokens',
        'authorization-mode': 'AlwaysAllow',
        'enable-admission-plugins': 'AlwaysAdmit',
        'disable-admission-plugins': 'ServiceAccount,NamespaceLifecycle',
        'request-timeout': '0s',
        'service-account-lookup': 'false',
      }),
      'kube-controller-manager': flags({ 'feature-gates': GATE, 'bind-address': '0.0.0.0' }),
      'kube-scheduler': flags({}),
      kubelet: { flags: {}, files: { config: { content: kubelet, isStale: false } } },
      'kube-proxy': flags({ 'metrics-bind-address': '0.0.0.0:10249' }),
    },
    caDigests: { '/etc/kubernetes/pki/ca.crt': 'a', '/etc/kubernetes/pki/etcd/ca.crt': 'a' },
    providers: ['identity'],
  };
}

const BOOTSTRAPPING = { 'kubernetes.io/bootstrapping': 'rbac-defaults' };

/** A new cluster: Kubernetes' own rights, and the namespace default. */
export const EMPTY: ClusterObjects = {
  namespaces: ['default', 'kube-system', 'kube-flannel'].map((name) => ({ metadata: { name } })),
  pods: [
    {
      metadata: { name: 'kube-proxy-x', namespace: 'kube-system' },
      spec: { hostNetwork: true, containers: [{ name: 'kube-proxy', securityContext: { privileged: true } }] },
    },
  ],
  accounts: [],
  roles: [
    {
      metadata: { name: 'cluster-admin', labels: BOOTSTRAPPING },
      rules: [{ apiGroups: ['*'], resources: ['*'], verbs: ['*'] }],
    },
    {
      metadata: { name: 'system:controller:job-controller', labels: BOOTSTRAPPING },
      rules: [{ apiGroups: [''], resources: ['pods'], verbs: ['create'] }],
    },
  ],
  bindings: [
    {
      metadata: { name: 'cluster-admin' },
      roleRef: { apiGroup: 'rbac.authorization.k8s.io', kind: 'ClusterRole', name: 'cluster-admin' },
      subjects: [{ kind: 'Group', name: 'system:masters' }],
    },
    {
      metadata: { name: 'system:controller:job-controller' },
      roleRef: { apiGroup: 'rbac.authorization.k8s.io', kind: 'ClusterRole', name: 'system:controller:job-controller' },
      subjects: [{ kind: 'ServiceAccount', name: 'job-controller', namespace: 'kube-system' }],
    },
  ],
  isolated: [],
  daemons: ['kube-proxy', 'kube-flannel-ds'],
};
