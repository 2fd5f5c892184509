// Flags of the kubelet as fields of its configuration (k8s.io/kubernetes, cmd/kubelet/app/options).
import { type Fields, isScalar, ownValue } from '../yaml/values.ts';
import { kindNamed } from './kinds.ts';
import { findEntry, namesIn, UPSTREAM } from './table.ts';

/** Flags whose field differs in more than dashes and case. */
const RENAMED: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  KubeletConfiguration: {
    'anonymous-auth': 'authentication.anonymous.enabled',
    'authentication-token-webhook': 'authentication.webhook.enabled',
    'authentication-token-webhook-cache-ttl': 'authentication.webhook.cacheTTL',
    'authorization-mode': 'authorization.mode',
    'authorization-webhook-cache-authorized-ttl': 'authorization.webhook.cacheAuthorizedTTL',
    'authorization-webhook-cache-unauthorized-ttl': 'authorization.webhook.cacheUnauthorizedTTL',
    'client-ca-file': 'authentication.x509.clientCAFile',
    'contention-profiling': 'enableContentionProfiling',
    'event-qps': 'eventRecordQPS',
    'image-gc-high-threshold': 'imageGCHighThresholdPercent',
    'image-gc-low-threshold': 'imageGCLowThresholdPercent',
    'kube-api-content-type': 'contentType',
    'log-flush-frequency': 'logging.flushFrequency',
    'logging-format': 'logging.format',
    'manifest-url': 'staticPodURL',
    'minimum-image-ttl-duration': 'imageMinimumGCAge',
    'pod-manifest-path': 'staticPodPath',
    'pod-max-pids': 'podPidsLimit',
    'registry-qps': 'registryPullQPS',
    'reserved-cpus': 'reservedSystemCPUs',
    'rotate-server-certificates': 'serverTLSBootstrap',
    v: 'logging.verbosity',
    vmodule: 'logging.vmodule',
  },
  KubeProxyConfiguration: {
    'conntrack-max-per-core': 'conntrack.maxPerCore',
    'conntrack-min': 'conntrack.min',
    'conntrack-tcp-timeout-close-wait': 'conntrack.tcpCloseWaitTimeout',
    'conntrack-tcp-timeout-established': 'conntrack.tcpEstablishedTimeout',
    'proxy-mode': 'mode',
    v: 'logging.verbosity',
  },
};

/** Flags that cluster.yaml has outside of `kubelet`. */
const OF_MACHINE: Readonly<Record<string, string>> = {
  'cloud-provider': 'spec.cloud',
  'hostname-override': 'the name of the machine',
  'node-ip': 'the address of the machine',
  'node-labels': 'the labels of the machine',
  'register-with-taints': 'the taints of the machine',
};

export interface FlagField {
  /** Below the configuration. */
  readonly path: readonly string[];
  readonly value: unknown;
}

/** Why no field is equivalent to the flag. */
export interface NoField {
  readonly reason: string;
  /** Another part of cluster.yaml has the setting. */
  readonly isElsewhere?: true;
}

const plain = (name: string): string => name.toLowerCase().replaceAll(/[-_]/g, '');

/** The field of a configuration type that a flag sets. */
export function fieldOfFlag(
  flag: string,
  type: string,
  minor: number,
): { readonly path: readonly string[]; readonly kind: string } | undefined {
  const name = flag.replace(/^-+/, '').replaceAll('_', '-');
  const renamed = ownValue(RENAMED, [type, name]) as string | undefined;
  const path = renamed?.split('.') ?? namesIn(UPSTREAM.types[type], minor).filter((own) => plain(own) === plain(name));
  const kind = path.reduce<string | undefined>((of, key) => findEntry(UPSTREAM.types[of ?? ''], key, minor).kind, type);
  return path.length === 0 || kind === undefined ? undefined : { path, kind };
}

/** `value`: a list for a repeated flag. */
export function flagAsField(flag: string, value: unknown, type: string, minor: number): FlagField | NoField {
  const home = type === 'KubeletConfiguration' ? ownValue(OF_MACHINE, [flag.replace(/^-+/, '')]) : undefined;
  if (home !== undefined) return { reason: `cluster.yaml sets it as ${home}`, isElsewhere: true };
  const field = fieldOfFlag(flag, type, minor);
  if (field === undefined) return { reason: `${type} v1.${minor} has no field for it` };
  const texts = [value].flat();
  const read = texts.every(isScalar) ? readFlagValue(field.kind, texts.map(String)) : value;
  if (read !== undefined) return { path: field.path, value: read };
  return { reason: `its value does not fit the field ${field.path.join('.')}` };
}

/** Converts flag text to the field's type, or undefined. The last repeated flag wins; lists and maps accumulate. */
export function readFlagValue(kind: string, texts: readonly string[]): unknown {
  const [, collection, item = ''] = /^(list|map) (.+)$/.exec(kind) ?? [];
  if (item === 'MemoryReservation') return all(partsOf(texts, ';').map(readReservation));
  if (item === 'VModuleItem') {
    const levels = readMap('int', partsOf(texts, ','));
    return levels && Object.entries(levels).map(([filePattern, verbosity]) => ({ filePattern, verbosity }));
  }
  if (collection === 'list') return all(partsOf(texts, ',').map((part) => readScalar(item, part)));
  if (collection === 'map') return readMap(item, partsOf(texts, ','));
  return readScalar(kind, texts.at(-1) ?? '');
}

function partsOf(texts: readonly string[], separator: string): readonly string[] {
  return texts.flatMap((text) => text.split(separator).map((part) => part.trim())).filter((part) => part !== '');
}

function all<T>(values: readonly (T | undefined)[]): readonly T[] | undefined {
  return values.includes(undefined) ? undefined : (values as readonly T[]);
}

/** `cpu=500m`, or for thresholds `memory.available<500Mi`. */
function readMap(kind: string, pairs: readonly string[]): Fields | undefined {
  const entries = pairs.map((pair) => {
    const [, key, text = ''] = /^([^=<]+?)\s*[=<]\s*(.*)$/.exec(pair) ?? [];
    const value = readScalar(kind, text);
    return key === undefined || value === undefined ? undefined : ([key, value] as const);
  });
  const read = all(entries);
  return read && Object.fromEntries(read);
}

/** `0:memory=1Gi,hugepages-1M=2Gi` */
function readReservation(text: string): Fields | undefined {
  const [, node, pairs = ''] = /^(\d+):(.+)$/.exec(text) ?? [];
  const limits = readMap('quantity', partsOf([pairs], ','));
  return node === undefined || limits === undefined ? undefined : { numaNode: Number(node), limits };
}

function readScalar(name: string, text: string): unknown {
  if (Object.hasOwn(UPSTREAM.enums, name)) return text;
  const kind = kindNamed(name);
  if (kind === undefined || !kind.pattern.test(text)) return undefined;
  if (name === 'bool') return /^[t1]/i.test(text);
  return name === 'int' || name === 'float' ? Number(text) : text;
}
