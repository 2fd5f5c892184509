// Applies manifests on the server side, deletes the objects that they drop, and rolls back after a failure.

import type { LiveObject } from '../cluster/addons/charts/live-objects.ts';
import {
  type AddonRecord,
  describeObject,
  ENTRY_LABEL,
  type ObjectRef,
  readAppliedObjects,
  readRecords,
  writeRecord,
} from '../cluster/addons/charts/record.ts';
import { DIGEST_ANNOTATION } from '../cluster/kube/addons.ts';
import { httpStatus } from '../cluster/kube/client.ts';
import { applyPatch, mergePatch } from '../cluster/kube/resources.ts';
import { hasCode, messageOf, type QuorateError } from '../core/errors.ts';
import { firstLine } from '../core/text.ts';
import { throwIfAborted, waitFor } from '../core/time/wait.ts';
import type { KubeObject } from '../node/object.ts';
import { type AddonEntry, namespaceOf, timeoutOf, withRollbackTimeout } from '../spec/settings/charts.ts';
import { addonFailure, type Mask, readContent } from './content.ts';
import { disownClaims, KEPT_ANNOTATION, markAsKept } from './keep.ts';
import { prepareNamespace } from './namespace.ts';
import { isDefinition, keptOf, keyOf, refOf } from './objects.ts';
import { conflict } from './ownership.ts';
import { firstUnready } from './ready.ts';
import { type AddonTools, appliedVersion, recordOf } from './run.ts';
import { deleteStuckPods } from './stuck-pods.ts';

/** Not quorate's own field manager: a manifest that labels one of its namespaces must not remove its fields. */
const APPLY_QUERY = { fieldManager: 'quorate-addons', force: true, fieldValidation: 'Strict' };

/** Throws ADDON_FAILED, ADDON_CONFLICT. */
export async function applyManifests(tools: AddonTools, entry: AddonEntry, before?: AddonRecord): Promise<void> {
  const { ctx, spec, api } = tools;
  const { objects, digest, mask } = await readContent(spec, entry);
  const record = recordOf(entry, before);
  await refuseForeignObjects(tools, entry, objects);
  await prepareNamespace(api, entry, before);
  const previous = record.applied === undefined ? undefined : await readAppliedObjects(api, entry.name);
  const placed = objects.map((object) => inNamespace(object, record.namespace));
  // Recorded first, so that a killed run leaves no object that nothing knows of.
  const all = new Map([...record.objects, ...placed.map((object) => refOf(object))].map((ref) => [keyOf(ref), ref]));
  const started = { ...record, objects: [...all.values()] };
  await writeRecord(api, { ...started, unfinished: digest });
  try {
    const refs = await converge(tools, started, placed, mask, previous === undefined);
    await writeRecord(api, { ...record, applied: appliedVersion(entry, digest), objects: refs }, placed);
  } catch (error) {
    throwIfAborted(ctx);
    if (!hasCode(error, 'WAIT_TIMED_OUT', 'KUBE_FAILED')) throw error;
    const why = mask(await reasonOf(tools, error, placed));
    const inspect = `inspect it: quorate kubectl -n ${record.namespace} get pods; then correct the entry, and run: quorate up`;
    if (previous === undefined) throw addonFailure(entry, `failed, and its objects stay: ${why}`, inspect);
    const refs = await converge(tools, withRollbackTimeout(started), previous, mask, true).catch((again: unknown) => {
      throwIfAborted(ctx);
      throw addonFailure(entry, `failed: ${why}\nits rollback failed too: ${mask(messageOf(again))}`, inspect);
    });
    await writeRecord(api, { ...record, objects: refs });
    throw addonFailure(entry, `failed, and was rolled back: ${why}`);
  }
}

/** The namespace is removed again from kinds that have none, once the API has said which these are. */
export function inNamespace(object: KubeObject, namespace: string): KubeObject {
  return { ...object, metadata: { ...object.metadata, namespace: object.metadata.namespace || namespace } };
}

async function reasonOf(tools: AddonTools, error: QuorateError, objects: readonly KubeObject[]): Promise<string> {
  const text = firstLine(error.message);
  if (error.code !== 'WAIT_TIMED_OUT') return text;
  const workloads = objects.filter(({ apiVersion }) => apiVersion === 'apps/v1').map((object) => refOf(object));
  const pods = await firstUnready(tools, workloads, await tools.kube()).catch(() => undefined);
  return pods === undefined || text.includes(pods) ? text : `${text}\n${pods}`;
}

/** Objects move freely between entries, and namespaces are shared. Throws ADDON_CONFLICT. */
export async function refuseForeignObjects(
  { request }: AddonTools,
  entry: AddonEntry,
  objects: readonly KubeObject[],
  isLeaving = (_metadata: LiveObject['metadata']) => false,
): Promise<void> {
  const foreign: string[] = [];
  for (const object of objects.filter(({ kind }) => kind !== 'Namespace')) {
    const { metadata } = (await request('read', refOf(object, entry.namespace ?? 'default'))) ?? {};
    if (metadata === undefined || metadata.labels?.[ENTRY_LABEL] !== undefined) continue;
    if (metadata.annotations?.[KEPT_ANNOTATION] !== undefined || isLeaving(metadata)) continue;
    const name = describeObject({ ...metadata, kind: object.kind });
    if (metadata.annotations?.[DIGEST_ANNOTATION] !== undefined)
      throw conflict(entry, `${name} is one of quorate's own objects`, 'remove it from the manifests');
    if (!entry.takeOver) foreign.push(name);
  }
  if (foreign.length === 0) return;
  const text = `these objects exist, and quorate did not apply them: ${foreign.join(', ')}`;
  throw conflict(entry, text, 'remove them from the manifests, or add takeOver: true to the entry');
}

/** Leaves only `objects` in the record. Nothing is deleted until they are ready. `hasFailed`: what runs is broken. */
async function converge(
  tools: AddonTools,
  record: AddonRecord,
  objects: readonly KubeObject[],
  mask: Mask,
  hasFailed: boolean,
): Promise<ObjectRef[]> {
  const refs: ObjectRef[] = [];
  const waiting = [...objects.filter(isDefinition), ...objects.filter((object) => !isDefinition(object))];
  let ready = 0;
  const advance = async (): Promise<true | string> => {
    for (const object of waiting.slice(refs.length)) {
      const applied = await applyOne(tools, record.name, object);
      if (applied === undefined) return `the API does not serve ${object.kind} in ${object.apiVersion}`;
      refs.push(applied);
    }
    for (; ready < refs.length; ready++) {
      const why = await firstUnready(tools, refs.slice(ready, ready + 1));
      if (why === undefined) continue;
      await deleteStuckPods(tools, refs.slice(ready), hasFailed);
      return why;
    }
    return true;
  };
  // New definitions and webhooks take a moment, but an invalid object stays invalid.
  const isFinal = (error: unknown) => [400, 403, 413, 422].includes(httpStatus(error) ?? 0) || isUntyped(error);
  const wait = { condition: `add-on ${record.name} is ready`, deadlineMs: timeoutOf(record), intervalMs: 500, isFinal };
  await waitFor(tools.ctx, wait, async () => {
    const result = await advance().catch((error: unknown) => {
      if (isFinal(error) || hasCode(error, 'ABORTED')) throw error;
      return messageOf(error);
    });
    return result === true || mask(result);
  });
  const wanted = new Set(refs.map(keyOf));
  const dropped: ObjectRef[] = [];
  for (const ref of record.objects) {
    const located = (await tools.locate(ref))?.ref ?? ref;
    if (!wanted.has(keyOf(located))) dropped.push(located);
  }
  await deleteObjects(tools, { ...record, objects: dropped });
  return refs;
}

/** The API reports an unknown field or a wrong type with status 500. */
export function isUntyped(error: unknown): boolean {
  return hasCode(error, 'KUBE_FAILED') && error.message.includes('failed to create typed patch object');
}

/** Undefined if the API does not serve the kind. */
async function applyOne(
  { api, locate }: AddonTools,
  entry: string,
  object: KubeObject,
): Promise<ObjectRef | undefined> {
  const found = await locate(refOf(object));
  if (found === undefined) return undefined;
  const { ref, path } = found;
  const labels = { ...object.metadata.labels, [ENTRY_LABEL]: entry };
  const body = { ...object, metadata: { ...object.metadata, namespace: ref.namespace, labels } };
  const { metadata } = await api<LiveObject>(`apply ${describeObject(ref)}`, path, {
    ...applyPatch(body),
    query: APPLY_QUERY,
  });
  const unmark = mergePatch({ metadata: { annotations: { [KEPT_ANNOTATION]: null } } });
  if (metadata.annotations?.[KEPT_ANNOTATION] !== undefined) await api(`annotate ${describeObject(ref)}`, path, unmark);
  return ref;
}

/** By keyOf: the other entry that has an object, or that will have it once it is applied. */
export async function listedElsewhere(tools: AddonTools, name: string): Promise<ReadonlyMap<string, string>> {
  const heirs = new Map<string, string>();
  for (const entry of (tools.spec.addons ?? []).filter((one) => one.manifests && one.name !== name)) {
    // An entry whose files are on another host is not applied either.
    const { objects = [] } = (await readContent(tools.spec, entry).catch(() => undefined)) ?? {};
    for (const ref of objects.map((object) => refOf(object, namespaceOf(entry))))
      for (const namespace of [ref.namespace, undefined]) heirs.set(keyOf({ ...ref, namespace }), entry.name);
  }
  return heirs;
}

/** Of a record's objects, those that still have its label: those that go, and those that another entry lists. */
export async function leftObjects(tools: AddonTools, record: AddonRecord) {
  const heirs = new Map(await listedElsewhere(tools, record.name));
  for (const { name, kind, objects } of await readRecords(tools.api))
    if (kind === 'manifests' && name !== record.name) for (const ref of objects) heirs.set(keyOf(ref), name);
  const dropped: (KubeObject & LiveObject)[] = [];
  const moved: { readonly ref: ObjectRef; readonly heir: string }[] = [];
  for (const ref of record.objects) {
    const live = await tools.request<KubeObject & LiveObject>('read', ref);
    if (live?.metadata.labels?.[ENTRY_LABEL] !== record.name) continue;
    const heir = heirs.get(keyOf(ref));
    if (heir === undefined) dropped.push({ ...live, apiVersion: ref.apiVersion, kind: ref.kind });
    else moved.push({ ref, heir });
  }
  return { dropped, moved };
}

/** Deletes the objects that no entry lists, last first, and waits until they are gone. */
export async function deleteObjects(tools: AddonTools, record: AddonRecord): Promise<void> {
  const { dropped, moved } = await leftObjects(tools, record);
  for (const { ref, heir } of moved)
    await tools.request('label', ref, mergePatch({ metadata: { labels: { [ENTRY_LABEL]: heir } } }));
  await markAsKept(tools, dropped, record.namespace);
  const kept = keptOf(dropped);
  const going = dropped.filter((object) => !kept.includes(object)).reverse();
  const uids = new Map(going.map((object) => [refOf(object), object.metadata.uid]));
  const doomed = [...uids.keys()];
  if (doomed.length === 0) return;
  await disownClaims(tools, doomed);
  const wait = { condition: `the objects that add-on ${record.name} drops are gone`, deadlineMs: timeoutOf(record) };
  // One at a time: an operator must outlive the objects whose finalizers it removes.
  await waitFor(tools.ctx, { ...wait, intervalMs: 500 }, async () => {
    for (let [ref] = doomed; ref !== undefined; [ref] = doomed) {
      const uid = uids.get(ref);
      const read = async () => (ref && (await tools.request('read', ref)))?.metadata;
      const body = { propagationPolicy: 'Background', preconditions: { uid } };
      if ((await read())?.uid === uid) await tools.request('delete', ref, { method: 'DELETE', body });
      const left = await read();
      if (left !== undefined && left.uid === uid)
        return `${describeObject(ref)} is terminating${left.finalizers ? `: ${left.finalizers.join(', ')}` : ''}`;
      doomed.shift();
    }
    return true;
  });
}
