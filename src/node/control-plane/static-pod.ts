// What the static pods have in common, in kubeadm's form (cmd/kubeadm/app/util/staticpod).
import { createHash } from 'node:crypto';
import type { ExtraVolume } from '../../spec/settings/component-settings.ts';
import type { KubeObject } from '../object.ts';
import { scaledContainer } from '../slow-machines.ts';
import { goMemoryLimit } from './memory-limits.ts';

/** By name, without dashes. A list repeats the flag. */
export type Flags = Readonly<Record<string, string | readonly string[]>>;

export interface HostMount {
  readonly name: string;
  readonly path: string;
  /** Default: the same path. */
  readonly mountPath?: string;
  readonly type?: ExtraVolume['pathType'];
  readonly readOnly?: boolean;
}

export function hostMounts(volumes: readonly ExtraVolume[] = []): readonly HostMount[] {
  return volumes.map(({ name, hostPath, mountPath, pathType, readOnly }) => ({
    name,
    path: hostPath,
    mountPath,
    readOnly,
    ...(pathType === undefined ? {} : { type: pathType }),
  }));
}

interface ProbeTarget {
  readonly host: string;
  readonly path: string;
  readonly scheme: 'HTTP' | 'HTTPS';
}

interface PodUser {
  readonly uid: number;
  readonly gid: number;
}

interface Preparation {
  readonly name: string;
  readonly command: readonly string[];
  readonly capabilities: readonly string[];
  readonly mounts: readonly HostMount[];
}

interface StaticPodOptions {
  /** Name of pod and container: etcd, kube-apiserver … */
  readonly component: string;
  readonly annotations?: Readonly<Record<string, string>>;
  readonly image: string;
  readonly flags: Flags;
  readonly env?: readonly { readonly name: string; readonly value: string }[];
  readonly probePort: number;
  /** From cluster.yaml. */
  readonly timeFactor: number | undefined;
  readonly startup: ProbeTarget;
  /** How long a start may take before the kubelet retries. Default: four minutes. */
  readonly startupSeconds?: number;
  /** Time between SIGTERM and SIGKILL. Default: Kubernetes' 30 s. */
  readonly graceSeconds?: number;
  readonly liveness: ProbeTarget;
  readonly readiness?: ProbeTarget;
  readonly requests: { readonly cpu: string; readonly memory: string };
  /** No CPU limit: it would throttle heartbeats and lease renewals, and so cause failovers. */
  readonly memoryLimit: string | undefined;
  readonly mounts: readonly HostMount[];
  /** Default: root, with the runtime's usual capabilities. */
  readonly user?: PodUser;
  /** Runs as root, and ends before the component starts in a new pod. */
  readonly preparation?: Preparation;
  /** Contents of files that are read only at the start. When one changes, the pod restarts. */
  readonly readsAtStart?: readonly string[];
}

/**
 * SHA-256 of everything that the pod was rendered from. The API shows it, so it tells whether the kubelet runs the
 * current manifest.
 */
export const POD_DIGEST_ANNOTATION = 'quorate/digest';

export function staticPod(options: StaticPodOptions): KubeObject {
  const spec = podSpec(options);
  const digest = createHash('sha256').update(JSON.stringify([spec, options.readsAtStart ?? []]));
  // Otherwise `kubectl logs` and `exec` print which container they chose.
  const main = options.preparation && { 'kubectl.kubernetes.io/default-container': options.component };
  if (main) digest.update(JSON.stringify(main));
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: {
      name: options.component,
      namespace: 'kube-system',
      labels: { component: options.component, tier: 'control-plane' },
      annotations: { ...options.annotations, ...main, [POD_DIGEST_ANNOTATION]: digest.digest('hex') },
    },
    spec,
  };
}

export function podDigest(pod: KubeObject): string {
  return pod.metadata.annotations?.[POD_DIGEST_ANNOTATION] ?? '';
}

function podSpec(options: StaticPodOptions): Record<string, unknown> {
  const { preparation } = options;
  const mounts = [...options.mounts, ...(preparation?.mounts ?? [])];
  return {
    ...(preparation === undefined ? {} : { initContainers: [preparationContainer(options.image, preparation)] }),
    containers: [scaledContainer(options, container(options))],
    hostNetwork: true,
    // The value of system-node-critical. kubeadm writes it too, because admission does not see static pods.
    priority: 2_000_001_000,
    priorityClassName: 'system-node-critical',
    securityContext: { seccompProfile: { type: 'RuntimeDefault' } },
    ...(options.graceSeconds === undefined ? {} : { terminationGracePeriodSeconds: options.graceSeconds }),
    volumes: mounts
      .filter(({ name }, index) => mounts.findIndex((mount) => mount.name === name) === index)
      .map(({ name, path, type }) => ({ name, hostPath: { path, ...(type === undefined ? {} : { type }) } })),
  };
}

function preparationContainer(
  image: string,
  { name, command, capabilities, mounts }: Preparation,
): Record<string, unknown> {
  return {
    name,
    image,
    imagePullPolicy: 'IfNotPresent',
    command,
    securityContext: {
      runAsUser: 0,
      allowPrivilegeEscalation: false,
      capabilities: { drop: ['ALL'], add: capabilities },
    },
    volumeMounts: mounts.map(volumeMount),
  };
}

function userContext({ uid, gid }: PodUser): Record<string, unknown> {
  return { runAsUser: uid, runAsGroup: gid, allowPrivilegeEscalation: false, capabilities: { drop: ['ALL'] } };
}

/** `--name=value`, sorted by name. */
export function flagArguments(flags: Flags): readonly string[] {
  return Object.keys(flags)
    .sort()
    .flatMap((name) => [flags[name] ?? []].flat().map((value) => `--${name}=${value}`));
}

/** kubeadm's four minutes, probed every 2 s instead of every 10 s. */
const STARTUP_S = 240;
const STARTUP_PERIOD_S = 2;

function container(options: StaticPodOptions): Record<string, unknown> {
  const { requests, memoryLimit: memory } = options;
  const goLimit = memory === undefined ? [] : [{ name: 'GOMEMLIMIT', value: goMemoryLimit(memory) }];
  return {
    name: options.component,
    image: options.image,
    imagePullPolicy: 'IfNotPresent',
    command: [options.component, ...flagArguments(options.flags)],
    env: [...(options.env ?? []), ...goLimit],
    ...(options.user === undefined ? {} : { securityContext: userContext(options.user) }),
    ports: [{ name: 'probe-port', containerPort: options.probePort, protocol: 'TCP' }],
    resources: { requests, ...(memory === undefined ? {} : { limits: { memory } }) },
    startupProbe: {
      ...probe(options.startup),
      periodSeconds: STARTUP_PERIOD_S,
      failureThreshold: (options.startupSeconds ?? STARTUP_S) / STARTUP_PERIOD_S,
    },
    livenessProbe: { ...probe(options.liveness), initialDelaySeconds: 10, periodSeconds: 10, failureThreshold: 8 },
    ...(options.readiness
      ? {
          // kubeadm probes every second, but each probe costs a TLS handshake and no traffic depends on it.
          readinessProbe: { ...probe(options.readiness), periodSeconds: 5, failureThreshold: 2 },
        }
      : {}),
    volumeMounts: options.mounts.map(volumeMount),
  };
}

function volumeMount({ name, path, mountPath = path, readOnly }: HostMount): Record<string, unknown> {
  return { name, mountPath, ...(readOnly ? { readOnly } : {}) };
}

function probe(target: ProbeTarget): Record<string, unknown> {
  return { httpGet: { ...target, port: 'probe-port' }, timeoutSeconds: 15 };
}

/** As kubeadm: webhooks and OIDC issuers outside the cluster need the system's CA certificates. */
export const SYSTEM_CA_MOUNTS: readonly HostMount[] = [
  { name: 'ca-certs', path: '/etc/ssl/certs', type: 'DirectoryOrCreate', readOnly: true },
  { name: 'etc-ca-certificates', path: '/etc/ca-certificates', type: 'DirectoryOrCreate', readOnly: true },
  {
    name: 'usr-local-share-ca-certificates',
    path: '/usr/local/share/ca-certificates',
    type: 'DirectoryOrCreate',
    readOnly: true,
  },
  { name: 'usr-share-ca-certificates', path: '/usr/share/ca-certificates', type: 'DirectoryOrCreate', readOnly: true },
];
