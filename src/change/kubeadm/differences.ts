// Compares an object that runs with the one that kubeadm would write, by meaning and not by text. Pure.
import { isDeepStrictEqual } from 'node:util';
import { durationMs, parseQuantity } from '../../spec/upstream/kinds.ts';
import { isObject, type Json } from './config.ts';

export const STATIC_PODS = ['etcd', 'kube-apiserver', 'kube-controller-manager', 'kube-scheduler'] as const;
export type StaticPod = (typeof STATIC_PODS)[number];

/** kubeadm's names of what patches can change. */
export type Target = StaticPod | 'kubeletconfiguration' | 'corednsdeployment';
export type Objects = Partial<Record<Target, Json>>;

/** A key, or the item of a list whose merge key has this value. */
export type Segment = string | { readonly key: string; readonly value: unknown };

interface Sides<T> {
  readonly target: Target;
  readonly running: T;
  readonly kubeadm: T;
}
export interface FieldChange extends Sides<unknown> {
  readonly path: readonly Segment[];
}
export interface FlagChange extends Sides<readonly string[]> {
  readonly flag: string;
}
export type Change = FieldChange | FlagChange;

/** From the patchMergeKey tags of k8s.io/api/core/v1. */
const MERGE_KEYS: Readonly<Record<string, string>> = {
  containers: 'name',
  initContainers: 'name',
  volumes: 'name',
  env: 'name',
  imagePullSecrets: 'name',
  volumeMounts: 'mountPath',
  ports: 'containerPort',
  hostAliases: 'ip',
  topologySpreadConstraints: 'topologyKey',
};

/** etcd reads these only at its first start. Its name is a label. */
const IGNORED_ETCD_FLAGS = /^(name|initial-cluster(-state|-token)?)$/;

/** Flags that can name a machine's own address or disk. A second value replaces the first. */
export const OWN_FLAGS = /^(bind-address|advertise-address|secure-port|data-dir|(listen|advertise|initial)-.*-urls)$/;

/** In a pod, false and 0 differ from an absent value only in these fields. */
const POINTERS = /[sS]ecurityContext|GracePeriod|automount|enableService|shareProcess|hostUsers|tolerationSeconds|^max/;

export function compareObjects(running: Objects, kubeadm: Objects): readonly Change[] {
  return (Object.keys(running) as Target[]).flatMap((target): readonly Change[] => {
    const [left, right] = [running[target], kubeadm[target]];
    if (left === undefined || right === undefined) return [];
    if (target === 'kubeletconfiguration') return fields(target, [], left, withoutUnset(right, left));
    if (target === 'corednsdeployment') return fields(target, [], deploymentPart(left), deploymentPart(right));
    return [...flags(target, left, right), ...fields(target, [], podPart(left), podPart(right))];
  });
}

/** Before v1.34 the runtime's socket was a flag. */
function withoutUnset(kubeadm: Json, running: Json): Json {
  return running.containerRuntimeEndpoint ? kubeadm : { ...kubeadm, containerRuntimeEndpoint: undefined };
}

export function containersOf(pod: Json | undefined): readonly Json[] {
  return (pod?.spec as { containers?: Json[] } | undefined)?.containers ?? [];
}

export function splitImage(image: unknown): { readonly repository: string; readonly tag: string } {
  const [, repository = '', tag = ''] = /^(.*?)(?::([^:/@]+))?(?:@.*)?$/.exec(String(image ?? '')) ?? [];
  return { repository, tag };
}

/** Without the flags, and without the image's tag, which an upgrade is meant to change. */
function podPart(pod: Json): Json {
  const [{ command, args: _args, image, ...main } = {}, ...others] = containersOf(pod);
  const program = (command as unknown[] | undefined)?.[0];
  const containers = [{ ...main, program, image: splitImage(image).repository }, ...others];
  return { metadata: pod.metadata, spec: { ...(pod.spec as Json), containers } };
}

/** kubeadm keeps the number of replicas. */
function deploymentPart({ spec }: Json): Json {
  const { template, strategy } = spec as { template: Json; strategy?: Json };
  const { annotations = {}, labels } = template.metadata as { annotations?: Json; labels?: Json };
  const lasting = Object.entries(annotations).filter(([name]) => !/restarted-?at$/i.test(name));
  const [main = {}, ...others] = containersOf(template);
  const containers = [{ ...main, image: splitImage(main.image).repository }, ...others];
  const metadata = { labels, annotations: Object.fromEntries(lasting) };
  return { spec: { strategy, template: { metadata, spec: { ...(template.spec as Json), containers } } } };
}

export function flagsOf(pod: Json): ReadonlyMap<string, readonly string[]> {
  const { command = [], args = [] } = (containersOf(pod)[0] ?? {}) as { command?: unknown[]; args?: unknown[] };
  const words = [...(command ?? []).slice(1), ...(args ?? [])].map(String);
  const found = new Map<string, readonly string[]>();
  words.forEach((word, index) => {
    const [, name, value] = /^--?([^=]+)(?:=(.*))?$/s.exec(word) ?? [];
    const next = words[index + 1] ?? '-';
    if (name !== undefined)
      found.set(name, [...(found.get(name) ?? []), value ?? (next.startsWith('-') ? 'true' : next)]);
  });
  return found;
}

function flags(target: StaticPod, left: Json, right: Json): readonly FlagChange[] {
  const [running, kubeadm] = [flagsOf(left), flagsOf(right)];
  return [...new Set([...running.keys(), ...kubeadm.keys()])].sort().flatMap((flag) => {
    const change = { target, flag, running: running.get(flag) ?? [], kubeadm: kubeadm.get(flag) ?? [] };
    const effective = (values: readonly string[]) => (OWN_FLAGS.test(flag) ? values.slice(-1) : values);
    const isSame = isDeepStrictEqual(effective(change.running), effective(change.kubeadm));
    return isSame || (target === 'etcd' && IGNORED_ETCD_FLAGS.test(flag)) ? [] : [change];
  });
}

function fields(target: Target, path: readonly Segment[], running: unknown, kubeadm: unknown): readonly FieldChange[] {
  if (isObject(running) && isObject(kubeadm)) {
    const keys = [...new Set([...Object.keys(running), ...Object.keys(kubeadm)])].sort();
    return keys.flatMap((key) => fields(target, [...path, key], running[key], kubeadm[key]));
  }
  const last = path.at(-1);
  const key = typeof last === 'string' && target !== 'kubeletconfiguration' ? MERGE_KEYS[last] : undefined;
  const [left, right] = key === undefined ? [] : [byKey(running, key), byKey(kubeadm, key)];
  if (key === undefined || left === undefined || right === undefined)
    return isSame(target, path, running, kubeadm) ? [] : [{ target, path, running, kubeadm }];
  return [...new Set([...left.keys(), ...right.keys()])].flatMap((value) =>
    fields(target, [...path, { key, value }], left.get(value), right.get(value)),
  );
}

/** Undefined if the key does not tell the items apart, as for one port with TCP and UDP. */
function byKey(list: unknown, key: string): ReadonlyMap<unknown, Json> | undefined {
  const items = (Array.isArray(list) ? list : []).filter(isObject);
  const map = new Map(items.map((item) => [item[key], item]));
  return map.size === items.length ? map : undefined;
}

function isSame(target: Target, path: readonly Segment[], running: unknown, kubeadm: unknown): boolean {
  if (isDeepStrictEqual(running, kubeadm)) return true;
  const isKubelet = target === 'kubeletconfiguration';
  const hasZeroes = path.some((segment) => typeof segment === 'string' && POINTERS.test(segment));
  // kubeadm writes zeroes for the kubelet's unset durations and numbers.
  if (isKubelet && running === undefined) return isEmpty(kubeadm, [0, '0', '0s']);
  const zeroes = isKubelet ? ['0s'] : hasZeroes ? [] : [0, false];
  if (isEmpty(running, zeroes) && isEmpty(kubeadm, zeroes)) return true;
  const measure = path.includes('resources') ? parseQuantity : isKubelet ? durationMs : undefined;
  if (measure?.(running) !== undefined) return measure(running) === measure(kubeadm);
  if (!Array.isArray(running) || !Array.isArray(kubeadm) || running.length !== kubeadm.length) return false;
  return running.every((item, index) => fields(target, [...path, String(index)], item, kubeadm[index]).length === 0);
}

function isEmpty(value: unknown, zeroes: readonly unknown[]): boolean {
  if (value === undefined || value === null || value === '' || zeroes.includes(value)) return true;
  if (Array.isArray(value)) return value.length === 0;
  return isObject(value) && Object.values(value).every((item) => isEmpty(item, zeroes));
}

/** `--audit-log-path`, or `volumes[audit]`. */
export function nameOf(change: Change): string {
  if ('flag' in change) return `--${change.flag}`;
  return change.path
    .map((segment) => (typeof segment === 'string' ? `.${segment}` : `[${String(segment.value)}]`))
    .join('')
    .replace(/^(\.spec\.template)?\.spec(\.containers\[(etcd|kube-[a-z-]+|coredns)\](?=\.))?/, '')
    .replace(/^\./, '');
}
