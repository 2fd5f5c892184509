// Controller-manager and scheduler: one of each leads, the others stand by.

import { imageReference } from '../../artifacts/catalog.ts';
import { serverTrustPath } from '../../pki/chain.ts';
import { caBundleDigest, certificatesIn } from '../../pki/inspect.ts';
import { certificatePath, keyPath, PKI_DIR, SA_KEY_PATH } from '../../pki/names.ts';
import { SIGNING_CERTIFICATE_PATH } from '../../pki/rotation.ts';
import { isDualStack, podSubnets, serviceSubnets } from '../../spec/network/dual-stack.ts';
import { CONTROLLER_MANAGER_PORT, SCHEDULER_PORT } from '../../spec/network/ports.ts';
import { EVICTION_RATE, taintHoldSeconds } from '../../spec/settings/eviction.ts';
import { nodeTimingsOf } from '../../spec/settings/node-timings.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import { deepMerge } from '../../spec/yaml/values.ts';
import type { MachineFacts } from '../facts/facts.ts';
import { controllerManagerLease, failoverTimings, http2KeepaliveEnv } from '../failover.ts';
import { type KubeObject, toYaml } from '../object.ts';
import { SCHEDULER_CONFIG_DIR, SCHEDULER_CONFIG_PATH } from '../paths.ts';
import { CIPHER_FLAG } from './cipher-suites.ts';
import { memoryLimit } from './memory-limits.ts';
import { listFlagValues, mergeFlagValues, withExtraArgs } from './settings.ts';
import { type Flags, type HostMount, hostMounts, SYSTEM_CA_MOUNTS, staticPod } from './static-pod.ts';

/** 254 addresses for pods on each node, more than twice the kubelet's limit of 110 pods. */
const NODE_CIDR_MASK_SIZE = 24;

const CONTROLLER_MANAGER_CONF = '/etc/kubernetes/controller-manager.conf';
const SCHEDULER_CONF = '/etc/kubernetes/scheduler.conf';

/**
 * QPS and burst. At startup each of forty controllers requests a token: with upstream's 20 and 30, the last controller
 * starts four seconds late.
 */
const API_REQUESTS = { 'kube-api-qps': '100', 'kube-api-burst': '200' };

export function controllerManagerPod(spec: ClusterSpec, facts: MachineFacts): KubeObject {
  const target = { host: '127.0.0.1', path: '/healthz', scheme: 'HTTPS' } as const;
  return staticPod({
    timeFactor: spec.timeFactor,
    component: 'kube-controller-manager',
    image: imageReference('kube-controller-manager', spec.kubernetesVersion),
    flags: { ...controllerManagerFlags(spec, facts), ...controllerManagerExtraFlags(spec) },
    env: http2KeepaliveEnv(),
    probePort: CONTROLLER_MANAGER_PORT,
    startup: target,
    liveness: target,
    requests: { cpu: '200m', memory: '64Mi' },
    memoryLimit: memoryLimit('kube-controller-manager', spec, facts),
    // Read only at startup: the CA bundle for namespaces and the token key. The signing CA is reloaded.
    readsAtStart: [
      caBundleDigest(facts.certificates[serverTrustPath(facts.certificates)]),
      facts.files[SA_KEY_PATH]?.sha256 ?? '',
    ],
    mounts: [
      { name: 'k8s-certs', path: PKI_DIR, type: 'DirectoryOrCreate', readOnly: true },
      ...SYSTEM_CA_MOUNTS,
      kubeconfigMount(CONTROLLER_MANAGER_CONF),
      ...hostMounts(spec.controllerManager?.extraVolumes),
    ],
  });
}

export function schedulerPod(spec: ClusterSpec, facts: MachineFacts): KubeObject {
  const target = { host: '127.0.0.1', scheme: 'HTTPS' } as const;
  const configuration = schedulerConfiguration(spec);
  return staticPod({
    timeFactor: spec.timeFactor,
    component: 'kube-scheduler',
    image: imageReference('kube-scheduler', spec.kubernetesVersion),
    flags: { ...kubeconfigFlags(SCHEDULER_CONF), ...schedulerExtraFlags(spec) },
    env: http2KeepaliveEnv(),
    probePort: SCHEDULER_PORT,
    startup: { ...target, path: '/livez' },
    liveness: { ...target, path: '/livez' },
    readiness: { ...target, path: '/readyz' },
    requests: { cpu: '100m', memory: '64Mi' },
    memoryLimit: memoryLimit('kube-scheduler', spec, facts),
    mounts: [kubeconfigMount(SCHEDULER_CONF), ...schedulerExtraMounts(spec)],
    ...(configuration ? { readsAtStart: [toYaml(configuration)] } : {}),
  });
}

/** Undefined unless cluster.yaml has scheduler.configuration. With a file, the scheduler ignores most flags. */
export function schedulerConfiguration({ scheduler }: ClusterSpec): object | undefined {
  if (scheduler?.configuration === undefined) return undefined;
  return {
    ...deepMerge({ enableProfiling: false }, scheduler.configuration, {
      clientConnection: { kubeconfig: SCHEDULER_CONF },
    }),
    apiVersion: 'kubescheduler.config.k8s.io/v1',
    kind: 'KubeSchedulerConfiguration',
  };
}

/** kubeadm-config records them as extraVolumes. */
export function schedulerExtraMounts({ scheduler }: ClusterSpec): readonly HostMount[] {
  const own = {
    name: 'scheduler-config',
    path: SCHEDULER_CONFIG_DIR,
    type: 'DirectoryOrCreate',
    readOnly: true,
  } as const;
  return [...(scheduler?.configuration === undefined ? [] : [own]), ...hostMounts(scheduler?.extraVolumes)];
}

/** What quorate sets beyond kubeadm; kubeadm-config records it as extraArgs. */
export function controllerManagerExtraFlags(spec: ClusterSpec): Flags {
  const nodes = nodeTimingsOf(spec);
  const { extraArgs } = spec.controllerManager ?? {};
  const own = {
    ...leaderElectionFlags(spec),
    'leader-elect-lease-duration': controllerManagerLease(spec),
    ...API_REQUESTS,
    [isDualStack(spec) ? 'node-cidr-mask-size-ipv4' : 'node-cidr-mask-size']: String(NODE_CIDR_MASK_SIZE),
    // CIS 1.3.1 asks for a value. This is upstream's: a lower one deletes logs of finished pods sooner.
    'terminated-pod-gc-threshold': '12500',
    ...(nodes && {
      'node-monitor-grace-period': `${nodes.graceSeconds}s`,
      'node-monitor-period': `${nodes.monitorSeconds}s`,
    }),
    ...(taintHoldSeconds(spec) !== undefined && { 'node-eviction-rate': String(EVICTION_RATE) }),
  };
  const controllers = listFlagValues(extraArgs?.controllers);
  return {
    ...withExtraArgs(own, extraArgs, spec.featureGates),
    ...(controllers.length === 0 ? {} : { controllers: mergeFlagValues(controllers, JOINING) }),
  };
}

/** These controllers sign cluster-info for `kubeadm join` and delete expired tokens. They are off by default. */
const JOINING = ['bootstrapsigner', 'tokencleaner'];

/** What quorate sets beyond kubeadm; kubeadm-config records it as extraArgs. */
export function schedulerExtraFlags(spec: ClusterSpec): Flags {
  const { configuration, extraArgs } = spec.scheduler ?? {};
  const file: Flags = configuration === undefined ? {} : { config: SCHEDULER_CONFIG_PATH };
  return withExtraArgs({ ...leaderElectionFlags(spec), ...file }, extraArgs, spec.featureGates);
}

function leaderElectionFlags(spec: ClusterSpec): Flags {
  const timings = failoverTimings(spec);
  return {
    // Prometheus reaches the loopback ports through metrics-sockets.ts.
    'bind-address': '127.0.0.1',
    // So that a user's bind-address cannot clash with the metrics sockets.
    'permit-port-sharing': 'true',
    'tls-cipher-suites': CIPHER_FLAG,
    'leader-elect': 'true',
    'leader-elect-lease-duration': timings.leaseDuration,
    'leader-elect-renew-deadline': timings.renewDeadline,
    'leader-elect-retry-period': timings.retryPeriod,
    profiling: 'false',
  };
}

function kubeconfigFlags(path: string): Flags {
  return { kubeconfig: path, 'authentication-kubeconfig': path, 'authorization-kubeconfig': path };
}

function kubeconfigMount(path: string): HostMount {
  return { name: 'kubeconfig', path, type: 'FileOrCreate', readOnly: true };
}

function controllerManagerFlags(spec: ClusterSpec, facts: MachineFacts): Flags {
  return {
    ...kubeconfigFlags(CONTROLLER_MANAGER_CONF),
    'allocate-node-cidrs': 'true',
    'cluster-cidr': podSubnets(spec.networking),
    'cluster-name': spec.name,
    'service-cluster-ip-range': serviceSubnets(spec.networking),
    'client-ca-file': certificatePath('ca'),
    'requestheader-client-ca-file': certificatePath('front-proxy-ca'),
    'cluster-signing-cert-file': signingCertificate(facts),
    'cluster-signing-key-file': keyPath('ca'),
    'root-ca-file': serverTrustPath(facts.certificates),
    'service-account-private-key-file': SA_KEY_PATH,
    'use-service-account-credentials': 'true',
    controllers: mergeFlagValues(['*'], JOINING),
  };
}

/** The signer needs a file with a single certificate. While ca.crt holds two CAs, another file has the signing CA. */
function signingCertificate({ certificates }: MachineFacts): string {
  const path = certificatePath('ca');
  return certificatesIn(certificates[path] ?? '').length > 1 ? SIGNING_CERTIFICATE_PATH : path;
}
