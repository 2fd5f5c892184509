// Writes one object of an add-on, without overwriting what belongs to the user.
import { createHash, randomBytes } from 'node:crypto';
import type { Seed } from '../../node/addons/addon.ts';
import type { KubeObject } from '../../node/object.ts';
import { DIGEST_ANNOTATION, MANAGED_BY, MANAGED_LABEL } from '../kube/addons.ts';
import type { KubernetesObject, V1Secret } from '../kube/api-types.ts';
import { httpStatus, type KubeClient, unlessMissing } from '../kube/client.ts';
import type { Reference } from '../kube/objects.ts';
import { applyObject, FIELD_MANAGER, listKind, requestObject } from '../kube/objects.ts';
import { mergePatch } from '../kube/resources.ts';
import { deleteIfMisplaced } from './fixed-addresses.ts';
import { grantParams } from './policy-params.ts';

/** On a seed: the digest of its content when it was created. */
const CREATED_ANNOTATION = 'quorate/created-as';

/** `object` is complete and stamped. Throws the errors of KubeClient. */
export async function applyAddonObject(kube: KubeClient, object: KubeObject): Promise<void> {
  if ('seed' in object) return await plant(kube, object as Seed);
  await grantParams(kube, object);
  try {
    await applyObject(kube, object);
  } catch (error) {
    if (httpStatus(error) !== 422 || !(await deleteIfMisplaced(kube, object))) throw error;
    await applyObject(kube, object);
  }
}

/** Undefined if the object or its kind does not exist. Throws the errors of KubeClient. */
export function readObject(kube: KubeClient, reference: Reference): Promise<KubernetesObject | undefined> {
  return unlessMissing(requestObject(kube, 'read', reference));
}

/** True if another tool or a person has created the object. A seed without a manager is the user's version of ours. */
export async function isForeign(kube: KubeClient, object: KubeObject): Promise<boolean> {
  const found = await readObject(kube, object);
  const manager = found?.metadata?.labels?.[MANAGED_LABEL];
  if (found === undefined || manager === MANAGED_BY[MANAGED_LABEL]) return false;
  return manager !== undefined || !('seed' in object);
}

/** Takes quorate's label off a seed that the user has edited, and returns true; otherwise it may be deleted. */
export async function releaseIfEdited(kube: KubeClient, reference: Reference): Promise<boolean> {
  const found = await readObject(kube, reference);
  if (found === undefined || isAsPlanted(found)) return false;
  await mark(kube, reference, null, null);
  return true;
}

/** True for a seed that nobody has edited. */
export function isAsPlanted(found: KubernetesObject): boolean {
  return found.metadata?.annotations?.[CREATED_ANNOTATION] === contentDigest(found);
}

/** What a restore applies over `found`. A seed keeps its random value, and leaves another default class alone. */
export async function asRestored(kube: KubeClient, shipped: KubeObject, found: KubernetesObject): Promise<KubeObject> {
  if (!('seed' in shipped)) return shipped;
  const { seed, ...object } = shipped as Seed;
  const annotations = { ...object.metadata.annotations, ...(await keptDefault(kube, object)) };
  const { randomKey: key } = seed;
  const random = key && { data: { [key]: (found as V1Secret).data?.[key] || btoa(randomValue()) } };
  return { ...object, ...random, metadata: { ...object.metadata, annotations } };
}

const randomValue = (): string => randomBytes(32).toString('base64');

async function plant(kube: KubeClient, { seed, ...object }: Seed): Promise<void> {
  const { annotations } = object.metadata;
  if ((await readObject(kube, object)) !== undefined)
    return await mark(kube, object, MANAGED_BY[MANAGED_LABEL], annotations?.[DIGEST_ANNOTATION] ?? '');
  const random = seed.randomKey && { stringData: { [seed.randomKey]: randomValue() } };
  const wanted = { ...annotations, ...(await keptDefault(kube, object)) };
  const create = (more: object, dryRun?: 'All') => {
    const metadata = { ...object.metadata, annotations: { ...wanted, ...more } };
    const query = { dryRun, fieldManager: FIELD_MANAGER };
    return requestObject(kube, 'create', object, { method: 'POST', body: { ...object, ...random, metadata }, query });
  };
  // The dry run shows the object with the API's defaults.
  await create({ [CREATED_ANNOTATION]: contentDigest(await create({}, 'All')) });
}

/** A new class must not take over from the default class that the cluster has. */
async function keptDefault(kube: KubeClient, { apiVersion, kind, metadata }: Reference): Promise<object> {
  const key = Object.keys(metadata.annotations ?? {}).find((name) => name.endsWith('/is-default-class'));
  if (key === undefined) return {};
  const classes = (await listKind(kube, [apiVersion, kind])).filter((one) => one.metadata?.name !== metadata.name);
  return classes.some((other) => other.metadata?.annotations?.[key] === 'true') ? { [key]: 'false' } : {};
}

async function mark(
  kube: KubeClient,
  reference: Reference,
  manager: string | null,
  digest: string | null,
): Promise<void> {
  const metadata = { labels: { [MANAGED_LABEL]: manager }, annotations: { [DIGEST_ANNOTATION]: digest } };
  await requestObject(kube, 'label', reference, {
    ...mergePatch({ metadata }),
    query: { fieldManager: FIELD_MANAGER },
  });
}

/** Of everything that a user can edit. */
function contentDigest(object: KubernetesObject): string {
  const { metadata, status: _status, ...content } = object as KubernetesObject & { status?: unknown };
  const ours = [MANAGED_LABEL, DIGEST_ANNOTATION, CREATED_ANNOTATION];
  const marks = [metadata?.labels, metadata?.annotations].map((map) =>
    Object.entries(map ?? {}).filter(([key]) => !ours.includes(key)),
  );
  // Clusters store digests of the fields in this order, which is not the API server's.
  const sorted = Object.fromEntries(Object.entries(content).sort(([a], [b]) => (a < b ? -1 : 1)));
  return createHash('sha256')
    .update(JSON.stringify([sorted, marks]))
    .digest('hex');
}
