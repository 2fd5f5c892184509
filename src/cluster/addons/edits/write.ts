// Writes the shipped version over an edited object, for real or in a dry run.
import { messageOf } from '../../../core/errors.ts';
import { CONTAINERS } from '../../../node/addons/index.ts';
import type { KubeObject } from '../../../node/object.ts';
import { deepMerge } from '../../../spec/yaml/values.ts';
import { blockerIn, serverTimeout } from '../../admission/admission.ts';
import type { KubernetesObject, V1Deployment } from '../../kube/api-types.ts';
import { httpStatus, type KubeClient } from '../../kube/client.ts';
import { applyObject, FIELD_MANAGER, requestObject } from '../../kube/objects.ts';
import { applyPatch, mergePatch } from '../../kube/resources.ts';
import { applyAddonObject, asRestored, readObject } from '../apply-addon.ts';
import type { ObjectEdit } from './edit.ts';

const DRY_RUN_MS = 8_000;
const IMMUTABLE = /immutable|cannot change roleRef|may not change once set|updates to \w+ are forbidden/;

const dryRunQuery = () => ({ fieldManager: FIELD_MANAGER, dryRun: 'All', timeout: serverTimeout(DRY_RUN_MS) });

/** Admission policies deny with the same status. */
const isInvalid = (error: unknown): boolean => httpStatus(error) === 422 && blockerIn(messageOf(error)) === undefined;

/** The object after an apply. Undefined if the edit does not merge with it, as two ports of one name do not. */
export async function tryApply(kube: KubeClient, wanted: KubeObject): Promise<KubernetesObject | undefined> {
  try {
    const query = { ...dryRunQuery(), force: true };
    return await requestObject(kube, 'compare', wanted, { ...applyPatch(wanted), isIdempotent: false, query });
  } catch (error) {
    if (isInvalid(error)) return undefined;
    throw error;
  }
}

/** The object after a replacement. Undefined if an immutable field differs, and the object may be deleted. */
export async function tryReplace(
  kube: KubeClient,
  wanted: KubeObject,
  live: KubernetesObject,
): Promise<KubernetesObject | undefined> {
  try {
    const body = replacement(wanted, live);
    return await requestObject(kube, 'compare', wanted, { method: 'PUT', body, query: dryRunQuery() });
  } catch (error) {
    if (isInvalid(error) && IMMUTABLE.test(messageOf(error)) && !CONTAINERS.includes(wanted.kind)) return undefined;
    throw error;
  }
}

/** Keeps the labels, annotations and finalizers of others. */
function replacement(wanted: KubeObject, live: KubernetesObject): object {
  const template = (live as V1Deployment).spec?.template;
  if (template === undefined) return deepMerge({ metadata: live.metadata }, wanted);
  // The status of a failing workload changes all the time, which would be a conflict.
  const { resourceVersion: _version, ...metadata } = live.metadata ?? {};
  return deepMerge({ metadata, spec: { template: { metadata: template.metadata } } }, wanted);
}

/** `shipped` is complete and stamped. Throws the errors of KubeClient. */
export async function restoreObject(
  kube: KubeClient,
  shipped: KubeObject,
  method: ObjectEdit['method'],
): Promise<void> {
  const live = await readObject(kube, shipped);
  if (live === undefined) return applyAddonObject(kube, shipped);
  const wanted = await asRestored(kube, shipped, live);
  if (method === 'replace') return replace(kube, wanted, live);
  if (method === 'recreate' && (await tryReplace(kube, wanted, live)) === undefined) await remove(kube, wanted, live);
  await applyObject(kube, wanted);
}

async function replace(kube: KubeClient, wanted: KubeObject, live: KubernetesObject): Promise<void> {
  const query = { fieldManager: FIELD_MANAGER };
  await requestObject(kube, 'replace', wanted, { method: 'PUT', body: replacement(wanted, live), query });
  await applyObject(kube, wanted);
  // A later apply could not remove the fields that the replacement owns too.
  const managedFields = (await readObject(kube, wanted))?.metadata?.managedFields?.filter(
    ({ manager, operation }) => manager !== FIELD_MANAGER || operation === 'Apply',
  );
  await requestObject(kube, 'replace', wanted, mergePatch({ metadata: { managedFields } }));
}

/** Deletes the object only if the API would admit its successor. */
async function remove(kube: KubeClient, wanted: KubeObject, live: KubernetesObject): Promise<void> {
  try {
    await requestObject(kube, 'create', wanted, { method: 'POST', body: wanted, query: dryRunQuery() });
  } catch (error) {
    // Admission runs before the name conflict is detected.
    if (httpStatus(error) !== 409) throw error;
  }
  const body = { preconditions: { uid: live.metadata?.uid } };
  await requestObject(kube, 'delete', wanted, { method: 'DELETE', body });
}
