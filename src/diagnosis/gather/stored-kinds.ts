// What takes the space in etcd, and so in the API servers' caches. Every response is small: memory is short.

import type { KubernetesObject } from '../../cluster/kube/api-types.ts';
import type { KubeClient } from '../../cluster/kube/client.ts';
import type { Resource } from '../../cluster/kube/kinds.ts';
import {
  collectionPath,
  countAt,
  listAt,
  METADATA_ONLY,
  ONLY_FIRST,
  objectPath,
  sizeOf,
} from '../../cluster/kube/resources.ts';
import { mapLimit } from '../../core/concurrency.ts';
import { escapeControlCharacters } from '../../core/terminal/escape.ts';
import type { StoredKind } from '../reports/types.ts';

const KINDS = 3;
const NAMESPACES = 3;
/** Their sizes vary too much to judge by one object, and a new API server may not have counted them yet. */
const ALWAYS = ['secrets', 'configmaps'];
/** Each costs one request. */
const NUMEROUS = { kinds: 50, objects: 10 };
/** Each costs one request for each kind. */
const MOST_SEARCHED = 1_000;
const AT_ONCE = 2;
const SAMPLES = 12;
/** Also for metadata, an API server can read the whole page from etcd. */
const PAGE = 100;
/** As etcd stores it. Custom resources are JSON. */
const AS_STORED = { headers: { accept: 'application/vnd.kubernetes.protobuf,application/json' } };
const GOLDEN_RATIO = (1 + Math.sqrt(5)) / 2;

type Place = StoredKind['namespaces'][number];
type Candidate = Resource & { readonly name: string };

interface ApiGroup {
  readonly name: string;
  readonly preferredVersion: { readonly groupVersion: string };
}

/** The largest kinds first, then numerous ones that the API does not list. Throws the errors of KubeClient. */
export async function readStoredKinds(kube: KubeClient): Promise<readonly StoredKind[]> {
  const [{ candidates, unlisted }, { items, metadata }] = await Promise.all([
    readCandidates(kube),
    kube.list('Namespace', { limit: MOST_SEARCHED }, METADATA_ONLY),
  ]);
  const namespaces = items.map((one) => one.metadata?.name ?? '');
  const kinds = await Promise.all(candidates.map((candidate) => measure(kube, candidate, namespaces)));
  const largest = kinds
    .filter(({ objects }) => objects > 0)
    .sort((a, b) => (b.bytes ?? 0) - (a.bytes ?? 0) || b.objects - a.objects)
    .slice(0, KINDS);
  const searched = metadata?.continue ? { searched: items.length } : {};
  return escapeControlCharacters([...largest.map((kind) => ({ ...kind, ...searched })), ...unlisted.slice(0, KINDS)]);
}

/** The kinds that would be the largest if all their objects were like the first. */
async function readCandidates(
  kube: KubeClient,
): Promise<{ readonly candidates: readonly Candidate[]; readonly unlisted: readonly StoredKind[] }> {
  const [{ text }, { groups }] = await Promise.all([
    kube.send('read the metrics', '/metrics', { headers: { accept: 'text/plain' } }),
    kube.request<{ readonly groups: readonly ApiGroup[] }>('list the API groups', '/apis'),
  ]);
  const candidateOf = (name: string): Candidate => {
    const [plural = '', ...parts] = name.split('.');
    const group = groups.find((one) => one.name === parts.join('.'));
    return { name, apiVersion: group?.preferredVersion.groupVersion ?? 'v1', plural, namespaced: false };
  };
  const guesses = await mapLimit(numerousKinds(text), AT_ONCE, async ([name, objects]) => {
    const request = { ...AS_STORED, query: { limit: 1 } };
    const first = await kube.attempt(`list ${name}`, collectionPath(candidateOf(name)), request);
    return { name, objects, isListed: first.status === 200, bytes: objects * first.text.length };
  });
  const largest = guesses.filter(({ isListed }) => isListed).sort((a, b) => b.bytes - a.bytes);
  return {
    candidates: [...ALWAYS, ...largest.slice(0, KINDS).map(({ name }) => name)].map(candidateOf),
    // A list fails while its conversion webhook is down, and that kind may be the largest.
    unlisted: guesses.flatMap(({ name, objects, isListed }) =>
      isListed ? [] : { resource: name, objects, namespaces: [] },
    ),
  };
}

/** The sizes in these metrics are of no use: after a restart they cover only objects that have changed since. */
export function numerousKinds(metrics: string): readonly (readonly [name: string, objects: number])[] {
  const counts = new Map(
    [...metrics.matchAll(/^apiserver_(?:storage|resource)_objects\{(.*)\} (\S+)$/gm)].map(([, labels = '', value]) => {
      const label = (key: string) => new RegExp(`\\b${key}="([^"]*)"`).exec(labels)?.[1];
      return [[label('resource'), label('group')].filter(Boolean).join('.'), Number(value)];
    }),
  );
  return [...counts]
    .filter(([name, objects]) => objects >= NUMEROUS.objects && !ALWAYS.includes(name))
    .sort((a, b) => b[1] - a[1])
    .slice(0, NUMEROUS.kinds);
}

async function measure(
  kube: KubeClient,
  { name, ...everywhere }: Candidate,
  namespaces: readonly string[],
): Promise<StoredKind> {
  const first = await listAt<KubernetesObject>(kube.request, collectionPath(everywhere), ONLY_FIRST);
  const objects = sizeOf(first);
  const resource = { ...everywhere, namespaced: first.items[0]?.metadata?.namespace !== undefined };
  const places = resource.namespaced ? await countIn(kube, resource, namespaces, objects) : [{ name: '', objects }];
  const average = await averageBytes(kube, resource, places);
  return {
    resource: name,
    objects,
    ...(average !== undefined && { bytes: Math.round(average * objects) }),
    namespaces: resource.namespaced ? places.slice(0, NAMESPACES) : [],
  };
}

/** The fullest namespace first. It stops when it has found all objects. */
async function countIn(
  kube: KubeClient,
  resource: Resource,
  namespaces: readonly string[],
  total: number,
): Promise<readonly Place[]> {
  let found = 0;
  const places = await mapLimit(namespaces, AT_ONCE, async (name) => {
    const objects = found < total ? await countAt(kube.request, collectionPath(resource, name)) : 0;
    found += objects;
    return { name, objects };
  });
  return places.filter(({ objects }) => objects > 0).sort((a, b) => b.objects - a.objects);
}

/** Namespaces in proportion to their objects. `share` is the position in one, and follows no pattern of names. Pure. */
export function samplesOf(places: readonly Place[]): readonly { readonly namespace: string; readonly share: number }[] {
  const total = places.reduce((sum, { objects }) => sum + objects, 0);
  const samples: { namespace: string; share: number }[] = [];
  let passed = 0;
  for (const { name, objects } of places) {
    passed += objects;
    while (samples.length + 0.5 < (SAMPLES * passed) / total)
      samples.push({ namespace: name, share: ((samples.length + 1) * GOLDEN_RATIO) % 1 });
  }
  return samples;
}

/** Only the length of a sampled object is kept. Undefined if none could be read. */
async function averageBytes(
  kube: KubeClient,
  resource: Resource,
  places: readonly Place[],
): Promise<number | undefined> {
  const lengths: number[] = [];
  for (const [namespace, samples] of Map.groupBy(samplesOf(places), (one) => one.namespace)) {
    const page = { ...METADATA_ONLY, query: { limit: PAGE } };
    const { items } = await listAt<KubernetesObject>(kube.request, collectionPath(resource, namespace), page);
    for (const name of samples.flatMap(({ share }) => items[Math.floor(share * items.length)]?.metadata?.name ?? [])) {
      const { status, text } = await kube.attempt(`read ${name}`, objectPath(resource, { namespace, name }), AS_STORED);
      if (status === 200) lengths.push(text.length);
    }
  }
  return lengths.length === 0 ? undefined : lengths.reduce((sum, length) => sum + length) / lengths.length;
}
