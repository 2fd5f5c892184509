// What takes the space in etcd, and so in the API servers' caches. It reads no object's content: memory is short.

import type { KubernetesObject } from '../../cluster/kube/api-types.ts';
import type { KubeClient } from '../../cluster/kube/client.ts';
import { paginate } from '../../cluster/kube/pages.ts';
import { listAt, METADATA_ONLY } from '../../cluster/kube/resources.ts';
import { escapeControlCharacters } from '../../core/terminal/escape.ts';
import type { StoredKind } from '../reports/types.ts';

const KINDS = 3;
const NUMEROUS = 500;
const NAMESPACES = 3;
const PAGE = 1_000;
/** Of each kind. */
const MOST_LISTED = 20_000;

type Total = Pick<StoredKind, 'resource' | 'objects' | 'bytes'>;

/** The largest kinds first. Throws the errors of KubeClient. */
export async function readStoredKinds(kube: KubeClient): Promise<readonly StoredKind[]> {
  const { text } = await kube.send('read the metrics', '/metrics', { headers: { accept: 'text/plain' } });
  const totals = parseTotals(text);
  // An API server can lack the estimate of any kind, also of the largest.
  const unsized = totals.slice(KINDS).filter(({ bytes, objects }) => bytes === undefined && objects >= NUMEROUS);
  const largest = [...totals.slice(0, KINDS), ...unsized.slice(0, KINDS)];
  const kinds = largest.map(async (total) => ({ ...total, ...(await byNamespace(kube, total.resource)) }));
  return escapeControlCharacters(await Promise.all(kinds));
}

/** Sizes are totals, from v1.34 on and a minute after the start. Without them, the most numerous kind comes first. */
export function parseTotals(metrics: string): readonly Total[] {
  const valuesOf = (name: string) =>
    new Map(
      [...metrics.matchAll(new RegExp(`^${name}\\{(.*)\\} (\\S+)$`, 'gm'))].map(([, labels = '', value]) => {
        const label = (key: string) => new RegExp(`\\b${key}="([^"]*)"`).exec(labels)?.[1];
        return [[label('resource'), label('group')].filter(Boolean).join('.'), Number(value)];
      }),
    );
  const sizes = valuesOf('apiserver_resource_size_estimate_bytes');
  const counts = new Map([...valuesOf('apiserver_storage_objects'), ...valuesOf('apiserver_resource_objects')]);
  return [...counts]
    .filter(([, objects]) => objects > 0)
    .map(([resource, objects]): Total => {
      const size = sizes.get(resource) ?? 0;
      return { resource, objects, ...(size > 0 && { bytes: size }) };
    })
    .sort((a, b) => (b.bytes ?? 0) - (a.bytes ?? 0) || b.objects - a.objects);
}

async function byNamespace(kube: KubeClient, resource: string): Promise<Pick<StoredKind, 'namespaces' | 'listed'>> {
  const path = await pathOf(kube, resource);
  const counts = new Map<string, number>();
  let listed = 0;
  const pages = paginate((after) =>
    listAt<KubernetesObject>(kube.request, path, { ...METADATA_ONLY, query: { limit: PAGE, continue: after } }),
  );
  for await (const { items } of pages) {
    for (const { metadata: { namespace } = {} } of items)
      if (namespace) counts.set(namespace, (counts.get(namespace) ?? 0) + 1);
    listed += items.length;
    if (listed >= MOST_LISTED) break;
  }
  const namespaces = [...counts].sort((a, b) => b[1] - a[1]).map(([name, objects]) => ({ name, objects }));
  return { namespaces: namespaces.slice(0, NAMESPACES), ...(listed >= MOST_LISTED && { listed }) };
}

async function pathOf(kube: KubeClient, resource: string): Promise<string> {
  const [plural, ...parts] = resource.split('.');
  if (parts.length === 0) return `/api/v1/${plural}`;
  const group = `/apis/${parts.join('.')}`;
  const { preferredVersion } = await kube.request<{ preferredVersion: { version: string } }>(`get ${group}`, group);
  return `${group}/${preferredVersion.version}/${plural}`;
}
