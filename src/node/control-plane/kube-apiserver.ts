import { dirname } from 'node:path/posix';
import { imageReference } from '../../artifacts/catalog.ts';
import { hostPort } from '../../core/network/host-port.ts';
import { caBundleDigest } from '../../pki/inspect.ts';
import {
  certificatePath,
  ENCRYPTION_CONFIG_PATH,
  keyPath,
  PKI_DIR,
  SA_KEY_PATH,
  SA_PUB_PATH,
} from '../../pki/names.ts';
import {
  MIN_SHUTDOWN_DELAY_SECONDS,
  SHUTDOWN_DELAY_FLAG,
  shutdownDelaySeconds,
} from '../../spec/network/balancer-timing.ts';
import { serviceSubnets } from '../../spec/network/dual-stack.ts';
import { API_SERVER_PORT, ETCD_CLIENT_PORT } from '../../spec/network/ports.ts';
import { mutatingPolicyFlags } from '../../spec/settings/mutating-policies.ts';
import { nodeTimingsOf } from '../../spec/settings/node-timings.ts';
import { type ClusterSpec, controlPlanes, etcdMachines, type MachineSpec } from '../../spec/types.ts';
import type { MachineFacts } from '../facts/facts.ts';
import { failoverTimings } from '../failover.ts';
import { type KubeObject, toYaml } from '../object.ts';
import {
  ADMISSION_CONFIG_PATH,
  APISERVER_CONFIG_DIR,
  AUDIT_LOG_DIR,
  AUDIT_POLICY_PATH,
  AUTHENTICATION_CONFIG_PATH,
} from '../paths.ts';
import { admissionConfig, auditPolicy, configuredPlugins } from './api-server-config.ts';
import { CIPHER_FLAG } from './cipher-suites.ts';
import { clientURL } from './etcd.ts';
import { memoryLimit } from './memory-limits.ts';
import { listFlagValues, mergeFlagValues, withExtraArgs } from './settings.ts';
import { type Flags, type HostMount, hostMounts, SYSTEM_CA_MOUNTS, staticPod } from './static-pod.ts';

/**
 * After the shutdown delay, watches end one after another, and clients move to the next API server. Without it they
 * keep the server running until the kubelet kills it.
 */
const WATCH_GRACE = '5s';
/** Kubernetes' default for pods. */
const POD_GRACE_SECONDS = 30;
/** Share of requests that ask an HTTP/2 client to reconnect, so that clients spread over the API servers. */
const GOAWAY_CHANCE = '0.001';

const CONFIG_MOUNTS: readonly HostMount[] = [
  { name: 'audit-log', path: AUDIT_LOG_DIR, type: 'DirectoryOrCreate' },
  { name: 'apiserver-config', path: APISERVER_CONFIG_DIR, type: 'DirectoryOrCreate', readOnly: true },
  // The directory, because a mounted file keeps its old content when it is replaced.
  { name: 'encryption-config', path: dirname(ENCRYPTION_CONFIG_PATH), type: 'DirectoryOrCreate', readOnly: true },
];

/** Beyond kubeadm's own. kubeadm-config records them as extraVolumes. */
export function apiServerExtraMounts({ apiServer }: ClusterSpec): readonly HostMount[] {
  return [...CONFIG_MOUNTS, ...hostMounts(apiServer?.extraVolumes)];
}

export function apiServerPod(spec: ClusterSpec, machine: MachineSpec, facts: MachineFacts): KubeObject {
  const target = { host: machine.address, scheme: 'HTTPS' } as const;
  const longer = shutdownDelaySeconds(spec) - MIN_SHUTDOWN_DELAY_SECONDS;
  return staticPod({
    // A longer delay takes no time from open requests.
    ...(longer > 0 ? { graceSeconds: POD_GRACE_SECONDS + longer } : {}),
    timeFactor: spec.timeFactor,
    component: 'kube-apiserver',
    annotations: {
      'kubeadm.kubernetes.io/kube-apiserver.advertise-address.endpoint': hostPort(machine.address, API_SERVER_PORT),
    },
    image: imageReference('kube-apiserver', spec.kubernetesVersion),
    flags: { ...kubeadmFlags(spec), ...addressFlags(machine), ...apiServerExtraFlags(spec) },
    probePort: API_SERVER_PORT,
    startup: { ...target, path: '/livez' },
    // A restart does not bring etcd back, and would end the watches that its cache still serves.
    liveness: { ...target, path: '/livez?exclude=etcd' },
    readiness: { ...target, path: '/readyz' },
    requests: { cpu: '250m', memory: '256Mi' },
    memoryLimit: memoryLimit('kube-apiserver', spec, facts),
    // The API server reloads authentication.yaml by itself.
    readsAtStart: [toYaml(auditPolicy(spec)), ...keysAtStart(facts), toYaml(admissionConfig(spec))],
    mounts: [
      { name: 'k8s-certs', path: PKI_DIR, type: 'DirectoryOrCreate', readOnly: true },
      ...SYSTEM_CA_MOUNTS,
      ...apiServerExtraMounts(spec),
    ],
  });
}

/** Files read only at startup. The API server reloads the client and front-proxy CAs and its own certificates. */
function keysAtStart({ certificates, files }: MachineFacts): readonly string[] {
  return [
    caBundleDigest(certificates[certificatePath('etcd/ca')]),
    caBundleDigest(certificates[certificatePath('ca')]),
    files[SA_KEY_PATH]?.sha256 ?? '',
    files[SA_PUB_PATH]?.sha256 ?? '',
  ];
}

/** Without this plugin, any kubelet could modify all nodes. */
const REQUIRED_PLUGIN = 'NodeRestriction';

/** Binds only the machine's address, because HAProxy on the same machine needs port 6443 of the virtual IP. */
function addressFlags(machine: MachineSpec): Flags {
  return { 'advertise-address': machine.address, 'bind-address': machine.address };
}

function kubeadmFlags(spec: ClusterSpec): Flags {
  return {
    'secure-port': String(API_SERVER_PORT),
    'allow-privileged': 'true',
    'authorization-mode': 'Node,RBAC',
    'enable-admission-plugins': REQUIRED_PLUGIN,
    'enable-bootstrap-token-auth': 'true',
    'client-ca-file': certificatePath('ca'),
    'tls-cert-file': certificatePath('apiserver'),
    'tls-private-key-file': keyPath('apiserver'),
    'etcd-servers': etcdServers(spec),
    'etcd-cafile': certificatePath('etcd/ca'),
    'etcd-certfile': certificatePath('apiserver-etcd-client'),
    'etcd-keyfile': keyPath('apiserver-etcd-client'),
    'kubelet-client-certificate': certificatePath('apiserver-kubelet-client'),
    'kubelet-client-key': keyPath('apiserver-kubelet-client'),
    'kubelet-preferred-address-types': 'InternalIP,ExternalIP,Hostname',
    ...frontProxyFlags,
    'service-account-issuer': `https://kubernetes.default.svc.${spec.networking.dnsDomain}`,
    'service-account-key-file': SA_PUB_PATH,
    'service-account-signing-key-file': SA_KEY_PATH,
    'service-cluster-ip-range': serviceSubnets(spec.networking),
  };
}

/**
 * Stacked: only the local member. With all members listed, the server notices a dead one after up to 40 s (kubernetes
 * #58008), while the load balancer leaves a dead machine at once.
 */
function etcdServers(spec: ClusterSpec): string {
  if (spec.etcd.topology === 'stacked') return `https://127.0.0.1:${ETCD_CLIENT_PORT}`;
  return etcdMachines(spec).map(clientURL).join(',');
}

const frontProxyFlags: Flags = {
  'proxy-client-cert-file': certificatePath('front-proxy-client'),
  'proxy-client-key-file': keyPath('front-proxy-client'),
  'requestheader-allowed-names': 'front-proxy-client',
  'requestheader-client-ca-file': certificatePath('front-proxy-ca'),
  'requestheader-extra-headers-prefix': 'X-Remote-Extra-',
  'requestheader-group-headers': 'X-Remote-Group',
  'requestheader-username-headers': 'X-Remote-User',
};

/** Flags beyond kubeadm's own. kubeadm-config records them as extraArgs. */
export function apiServerExtraFlags(spec: ClusterSpec): Flags {
  const plugins = configuredPlugins(spec).map(({ name }) => name);
  const { extraArgs } = spec.apiServer ?? {};
  const enabled = listFlagValues(extraArgs?.['enable-admission-plugins']);
  const own = ownExtraFlags(spec);
  return {
    ...withExtraArgs(own, extraArgs, spec.featureGates),
    ...(own['runtime-config'] && {
      'runtime-config': mergeFlagValues(
        listFlagValues(own['runtime-config']),
        listFlagValues(extraArgs?.['runtime-config']),
      ),
    }),
    'enable-admission-plugins': mergeFlagValues([REQUIRED_PLUGIN], enabled, plugins),
  };
}

function ownExtraFlags(spec: ClusterSpec): Flags {
  const { etcdReadyCheckTimeout } = failoverTimings(spec);
  const toleration = nodeTimingsOf(spec)?.tolerationSeconds;
  return {
    'admission-control-config-file': ADMISSION_CONFIG_PATH,
    'authentication-config': AUTHENTICATION_CONFIG_PATH,
    'audit-policy-file': AUDIT_POLICY_PATH,
    'audit-log-path': `${AUDIT_LOG_DIR}/audit.log`,
    // CIS 1.2.16 to 1.2.19: days, files, megabytes.
    'audit-log-maxage': '30',
    'audit-log-maxbackup': '10',
    'audit-log-maxsize': '100',
    'encryption-provider-config': ENCRYPTION_CONFIG_PATH,
    ...(etcdReadyCheckTimeout === undefined ? {} : { 'etcd-readycheck-timeout': etcdReadyCheckTimeout }),
    // Keys rotate without a restart.
    'encryption-provider-config-automatic-reload': 'true',
    // Kubelets have serving certificates signed by the cluster CA.
    'kubelet-certificate-authority': certificatePath('ca'),
    profiling: 'false',
    // CIS 1.2.20 asks for a value. This is upstream's.
    'request-timeout': '1m0s',
    ...(spec.security?.longLivedTokens === false ? { 'service-account-extend-token-expiration': 'false' } : {}),
    'tls-cipher-suites': CIPHER_FLAG,
    'tls-min-version': 'VersionTLS12',
    [SHUTDOWN_DELAY_FLAG]: `${shutdownDelaySeconds(spec)}s`,
    'shutdown-watch-termination-grace-period': WATCH_GRACE,
    // With a single API server, clients have nowhere else to go.
    ...(controlPlanes(spec).length > 1 ? { 'goaway-chance': GOAWAY_CHANCE } : {}),
    ...(toleration === undefined
      ? {}
      : {
          'default-not-ready-toleration-seconds': String(toleration),
          'default-unreachable-toleration-seconds': String(toleration),
        }),
    ...mutatingPolicyFlags(spec),
  };
}
