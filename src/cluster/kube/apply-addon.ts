// Writes one object of an add-on, without overwriting what belongs to the user.
import { createHash, randomBytes } from 'node:crypto';
import type { KubernetesObject } from '@kubernetes/client-node';
import { messageOf } from '../../core/errors.ts';
import { KINDS, type Seed } from '../../node/addons/addon.ts';
import type { KubeObject } from '../../node/object.ts';
import { addonKey, DIGEST_ANNOTATION, MANAGED_BY, MANAGED_LABEL } from './addons.ts';
import { applyObject, FIELD_MANAGER, httpStatus, type KubeClient } from './client.ts';
import { listKind } from './list.ts';

/** On a seed: the digest of its content when it was created. */
const CREATED_ANNOTATION = 'quorate/created-as';

type Reference = Pick<KubeObject, 'apiVersion' | 'kind' | 'metadata'>;

/** `object` is complete and stamped. Throws the errors of KubeClient.request. */
export async function applyAddonObject(kube: KubeClient, object: KubeObject): Promise<void> {
  if ('seed' in object) return await plant(kube, object as Seed);
  if (object.kind === KINDS.definition[1]) return await applyDefinition(kube, object);
  await applyObject(kube, object);
}

/** Undefined if the object or its kind does not exist. Throws the errors of KubeClient.request. */
export function readObject(
  kube: KubeClient,
  { apiVersion, kind, metadata: { name, namespace } }: Reference,
): Promise<KubernetesObject | undefined> {
  const reference = { apiVersion, kind, metadata: { name, namespace } };
  return kube.request(`read ${addonKey(reference)}`, () =>
    kube.objects.read(reference).catch((error: unknown) => {
      if (httpStatus(error) === 404 || messageOf(error).startsWith('Unrecognized API version')) return undefined;
      throw error;
    }),
  );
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
  if (found === undefined || found.metadata?.annotations?.[CREATED_ANNOTATION] === contentDigest(found)) return false;
  await mark(kube, reference, null, null);
  return true;
}

async function plant(kube: KubeClient, { seed, ...object }: Seed): Promise<void> {
  const { annotations } = object.metadata;
  if ((await readObject(kube, object)) !== undefined)
    return await mark(kube, object, MANAGED_BY[MANAGED_LABEL], annotations?.[DIGEST_ANNOTATION] ?? '');
  const random = seed.randomKey && { stringData: { [seed.randomKey]: randomBytes(32).toString('base64') } };
  const wanted = { ...annotations, ...(await keptDefault(kube, object)) };
  const create = (more: object, dryRun?: 'All') =>
    kube.request(`create ${addonKey(object)}`, () => {
      const metadata = { ...object.metadata, annotations: { ...wanted, ...more } };
      return kube.objects.create({ ...object, ...random, metadata }, undefined, dryRun, FIELD_MANAGER);
    });
  // The dry run shows the object with the API's defaults.
  await create({ [CREATED_ANNOTATION]: contentDigest(await create({}, 'All')) });
}

/** A new class must not take over from the default class that the cluster has. */
async function keptDefault(kube: KubeClient, { apiVersion, kind, metadata }: Reference): Promise<object> {
  const key = Object.keys(metadata.annotations ?? {}).find((name) => name.endsWith('/is-default-class'));
  if (key === undefined) return {};
  const classes = await listKind(kube, [apiVersion, kind]);
  return classes.some((other) => other.metadata?.annotations?.[key] === 'true') ? { [key]: 'false' } : {};
}

async function mark(
  kube: KubeClient,
  reference: Reference,
  manager: string | null,
  digest: string | null,
): Promise<void> {
  const { apiVersion, kind } = reference;
  const { name, namespace } = reference.metadata;
  const marks = { labels: { [MANAGED_LABEL]: manager }, annotations: { [DIGEST_ANNOTATION]: digest } };
  const patch = { apiVersion, kind, metadata: { name, namespace, ...marks } } as KubernetesObject;
  const { MergePatch } = kube.library.PatchStrategy;
  await kube.request(`label ${addonKey(reference)}`, () =>
    kube.objects.patch(patch, undefined, undefined, FIELD_MANAGER, undefined, MergePatch),
  );
}

/** Of everything that a user can edit. */
function contentDigest(object: KubernetesObject): string {
  const { metadata, status: _status, ...content } = object as KubernetesObject & { status?: unknown };
  const ours = [MANAGED_LABEL, DIGEST_ANNOTATION, CREATED_ANNOTATION];
  const marks = [metadata?.labels, metadata?.annotations].map((map) =>
    Object.entries(map ?? {}).filter(([key]) => !ours.includes(key)),
  );
  return createHash('sha256')
    .update(JSON.stringify([content, marks]))
    .digest('hex');
}

/** The library's serializer would drop `default`, `enum` and every `x-kubernetes-` field, so the body is replaced. */
async function applyDefinition(kube: KubeClient, object: KubeObject): Promise<void> {
  const { ApiextensionsV1Api, PatchStrategy, setHeaderMiddleware } = kube.library;
  const header = setHeaderMiddleware('Content-Type', PatchStrategy.ServerSideApply);
  const middleware: typeof header = {
    ...header,
    pre: (request) => {
      request.setBody(JSON.stringify(object));
      return header.pre(request);
    },
  };
  const request = { name: object.metadata.name, body: {}, fieldManager: FIELD_MANAGER, force: true };
  await kube.request(`apply ${addonKey(object)}`, () =>
    kube
      .api(ApiextensionsV1Api)
      .patchCustomResourceDefinition(request, { middleware: [middleware], middlewareMergeStrategy: 'append' }),
  );
}
