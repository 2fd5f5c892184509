// The objects that quorate applies carry a label that finds them and a digest that tells whether they are up to date.
import { createHash } from 'node:crypto';
import { COMMON_KINDS, KINDS, type Kind, NAME_ANNOTATION, type ObjectName } from '../../node/addons/addon.ts';
import { ADDONS } from '../../node/addons/catalogue.ts';
import type { KubeObject } from '../../node/object.ts';
import type { KubernetesObject } from './api-types.ts';
import type { KubeClient } from './client.ts';
import { listKind, resourceOf } from './objects.ts';
import { METADATA_ONLY } from './resources.ts';

/** Kubernetes' recommended label for "who manages this object". */
export const MANAGED_LABEL = 'app.kubernetes.io/managed-by';
export const MANAGED_BY = { [MANAGED_LABEL]: 'quorate' } as const;
/** MANAGED_BY as a label selector. */
export const MANAGED_SELECTOR = 'app.kubernetes.io/managed-by=quorate';
/** Hex SHA-256 of the object as quorate rendered it. */
export const DIGEST_ANNOTATION = 'quorate/digest';

const CUSTOM_KINDS: readonly Kind[] = ADDONS.flatMap(({ customKinds = [] }) => customKinds);
const VERSIONED_KINDS: readonly Kind[] = [...COMMON_KINDS, ...ADDONS.flatMap(({ kinds = [] }) => kinds)];
const OTHER_KINDS: readonly Kind[] = VERSIONED_KINDS.filter(
  (one, index) => VERSIONED_KINDS.findIndex(([, kind]) => kind === one[1]) === index,
);

/** Every kind that an add-on may have. */
export const ADDON_KINDS: readonly Kind[] = [...OTHER_KINDS, ...CUSTOM_KINDS];

/** `kind/namespace/name`; the namespace is empty for cluster-wide kinds. */
export function addonKey(object: Pick<KubernetesObject, 'kind' | 'metadata'>): string {
  return `${object.kind}/${object.metadata?.namespace ?? ''}/${object.metadata?.name ?? ''}`;
}

/** The reverse of addonKey. */
export function objectOfKey(key: string): ObjectName & { readonly apiVersion: string } {
  const [kind = '', namespace = '', name = ''] = key.split('/');
  const apiVersion = ADDON_KINDS.find(([, known]) => known === kind)?.[0] ?? 'v1';
  return { apiVersion, kind, metadata: { name, ...(namespace === '' ? {} : { namespace }) } };
}

/** Hex SHA-256 of the object as rendered, before it is stamped. The order of its keys counts. */
export function addonDigest(object: KubeObject): string {
  return createHash('sha256').update(JSON.stringify(object)).digest('hex');
}

/** The object with quorate's label and digest annotation added. */
export function stampAddon(object: KubeObject): KubeObject {
  return {
    ...object,
    metadata: {
      ...object.metadata,
      labels: { ...object.metadata?.labels, ...MANAGED_BY },
      annotations: { ...object.metadata?.annotations, [DIGEST_ANNOTATION]: addonDigest(object) },
    },
  };
}

/** Digests of all add-on objects in the cluster, by key. It takes a small request for each kind. */
export async function readAddons(kube: KubeClient): Promise<Record<string, string>> {
  return digestsOf(await listAddons(kube));
}

export function digestsOf(objects: readonly KubernetesObject[]): Record<string, string> {
  return Object.fromEntries(
    objects.map((one) => [addonKey(one), one.metadata?.annotations?.[DIGEST_ANNOTATION] ?? '']),
  );
}

export async function listAddons(kube: KubeClient): Promise<readonly KubernetesObject[]> {
  const list = async (kinds: readonly Kind[]) =>
    (await Promise.all(kinds.map(async (kind) => listKind(kube, await asServed(kube, kind), MANAGED_SELECTOR)))).flat();
  const listCustom = async () => {
    // The schemas of Gateway API have a megabyte.
    const definitions = await listKind(kube, KINDS.definition, MANAGED_SELECTOR, METADATA_ONLY);
    const isDefined = ([apiVersion]: Kind) =>
      definitions.some(({ metadata }) => metadata?.name?.endsWith(`.${apiVersion.split('/')[0]}`));
    return [...definitions, ...(await list(CUSTOM_KINDS.filter(isDefined)))];
  };
  const [custom, others] = await Promise.all([
    listCustom(),
    list(OTHER_KINDS.filter((kind) => kind !== KINDS.definition)),
  ]);
  return [...others, ...custom].filter(isOriginal);
}

/** Older Kubernetes versions serve some kinds only as beta. */
async function asServed(kube: KubeClient, kind: Kind): Promise<Kind> {
  const older = VERSIONED_KINDS.find(([apiVersion, name]) => name === kind[1] && apiVersion !== kind[0]);
  return older === undefined || (await resourceOf(kube, kind)) !== undefined ? kind : older;
}

function isOriginal({ metadata }: KubernetesObject): boolean {
  return (metadata?.annotations?.[NAME_ANNOTATION] ?? metadata?.name) === metadata?.name;
}
