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
import { groupBy } from '../../core/group-by.ts';
import { escapeControlCharacters } from '../../core/terminal/escape.ts';
import type { StoredKind } from '../reports/types.ts';

const KINDS = 3;
const NAMESPACES = 3;
/** Few of these can be most of the data, and a new API server has not counted them yet. */
const ALWAYS = ['secrets', 'configmaps'];
const NUMEROUS = { kinds: 5, objects: 100 };
/** Each costs one request for each kind. */
const MOST_SEARCHED = 1_000;
const SAMPLES = 12;
/** Also for metadata, an API server can read the whole page from etcd. */
const PAGE = 100;
/** As etcd stores it. Custom resources are JSON. */
const AS_STORED = { headers: { accept: 'application/vnd.kubernetes.protobuf,application/json' } };
const GOLDEN_RATIO = (1 + Math.sqrt(5)) / 2;

type Place = StoredKind['namespaces'][number];

/** The largest kinds first. Throws the errors of KubeClient. */
export async function readStoredKinds(kube: KubeClient): Promise<readonly StoredKind[]> {
  const [{ text }, { items, metadata }] = await Promise.all([
    kube.send('read the metrics', '/metrics', { headers: { accept: 'text/plain' } }),
    kube.list('Namespace', { limit: MOST_SEARCHED }, METADATA_ONLY),
  ]);
  const namespaces = items.map((one) => one.metadata?.name ?? '');
  const kinds = await Promise.all(candidatesIn(text).map((name) => measure(kube, name, namespaces)));
  const largest = kinds
    .filter(({ objects }) => objects > 0)
    .sort((a, b) => (b.bytes ?? 0) - (a.bytes ?? 0) || b.objects - a.objects)
    .slice(0, KINDS);
  return escapeControlCharacters(
    largest.map((kind) => (metadata?.continue ? { ...kind, searched: items.length } : kind)),
  );
}

/** The sizes in these metrics are of no use: after a restart they cover only objects that have changed since. */
export function candidatesIn(metrics: string): readonly string[] {
  const counts = new Map(
    [...metrics.matchAll(/^apiserver_(?:storage|resource)_objects\{(.*)\} (\S+)$/gm)].map(([, labels = '', value]) => {
      const label = (key: string) => new RegExp(`\\b${key}="([^"]*)"`).exec(labels)?.[1];
      return [[label('resource'), label('group')].filter(Boolean).join('.'), Number(value)];
    }),
  );
  const numerous = [...counts]
    .filter(([name, objects]) => objects >= NUMEROUS.objects && !ALWAYS.includes(name))
    .sort((a, b) => b[1] - a[1]);
  return [...ALWAYS, ...numerous.slice(0, NUMEROUS.kinds).map(([name]) => name)];
}

async function measure(kube: KubeClient, name: string, namespaces: readonly string[]): Promise<StoredKind> {
  const [plural = '', ...group] = name.split('.');
  const apiVersion = group.length === 0 ? 'v1' : await preferredVersion(kube, group.join('.'));
  const everywhere = { apiVersion, plural, namespaced: false };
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

async function preferredVersion(kube: KubeClient, group: string): Promise<string> {
  const path = `/apis/${group}`;
  const found = await kube.request<{ preferredVersion: { groupVersion: string } }>(`get ${path}`, path);
  return found.preferredVersion.groupVersion;
}

/** The fullest namespace first. It stops when it has found all objects. */
async function countIn(
  kube: KubeClient,
  resource: Resource,
  namespaces: readonly string[],
  total: number,
): Promise<readonly Place[]> {
  let found = 0;
  const places = await mapLimit(namespaces, 2, async (name) => {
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
  for (const [namespace, samples] of groupBy(samplesOf(places), (one) => one.namespace)) {
    const page = { ...METADATA_ONLY, query: { limit: PAGE } };
    const { items } = await listAt<KubernetesObject>(kube.request, collectionPath(resource, namespace), page);
    for (const name of samples.flatMap(({ share }) => items[Math.floor(share * items.length)]?.metadata?.name ?? [])) {
      const { status, text } = await kube.attempt(`read ${name}`, objectPath(resource, { namespace, name }), AS_STORED);
      if (status === 200) lengths.push(text.length);
    }
  }
  return lengths.length === 0 ? undefined : lengths.reduce((sum, length) => sum + length) / lengths.length;
}
