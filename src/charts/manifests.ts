// Applies manifests on the server side, deletes the objects that they drop, and rolls back after a failure.

import {
  type AddonRecord,
  describeObject,
  ENTRY_LABEL,
  type ObjectRef,
  readAppliedObjects,
  readRecords,
  writeRecord,
} from '../cluster/charts/record.ts';
import { DIGEST_ANNOTATION } from '../cluster/kube/addons.ts';
import { httpStatus } from '../cluster/kube/client.ts';
import { applyPatch, mergePatch } from '../cluster/kube/resources.ts';
import { hasCode, messageOf, QuorateError } from '../core/errors.ts';
import { firstLine } from '../core/text.ts';
import { throwIfAborted, waitFor } from '../core/wait.ts';
import type { KubeObject } from '../node/object.ts';
import { type AddonEntry, timeoutOf, withRollbackTimeout } from '../spec/charts.ts';
import { addonFailure, type Mask, readContent } from './content.ts';
import { disownClaims } from './keep.ts';
import { prepareNamespace } from './namespace.ts';
import { isDefinition, isKept, keyOf, refOf } from './objects.ts';
import { firstUnready } from './ready.ts';
import { type AddonTools, appliedVersion, recordOf } from './run.ts';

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
    const refs = await converge(tools, started, placed, mask);
    await writeRecord(api, { ...record, applied: appliedVersion(entry, digest), objects: refs }, placed);
  } catch (error) {
    throwIfAborted(ctx);
    if (!hasCode(error, 'WAIT_TIMED_OUT', 'KUBE_FAILED')) throw error;
    const why = mask(await reasonOf(tools, error, placed));
    const inspect = `inspect it: quorate kubectl -n ${record.namespace} get pods; then correct the entry, and run: quorate up`;
    if (previous === undefined) throw addonFailure(entry, `failed, and its objects stay: ${why}`, inspect);
    const refs = await converge(tools, withRollbackTimeout(started), previous, mask).catch((again: unknown) => {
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
): Promise<void> {
  const foreign: string[] = [];
  for (const object of objects.filter(({ kind }) => kind !== 'Namespace')) {
    const { metadata } = (await request('read', refOf(object, entry.namespace ?? 'default'))) ?? {};
    if (metadata === undefined || metadata.labels?.[ENTRY_LABEL] !== undefined) continue;
    const name = describeObject({ ...metadata, kind: object.kind });
    if (metadata.annotations?.[DIGEST_ANNOTATION] !== undefined)
      throw conflict(entry, `${name} is one of quorate's own objects`, 'remove it from the manifests');
    if (!entry.takeOver) foreign.push(name);
  }
  if (foreign.length === 0) return;
  const text = `these objects exist, and quorate did not apply them: ${foreign.join(', ')}`;
  throw conflict(entry, text, 'remove them from the manifests, or add takeOver: true to the entry');
}

function conflict({ name }: AddonEntry, text: string, hint: string): QuorateError {
  return new QuorateError('ADDON_CONFLICT', `add-on ${name}: ${text}`, { hint, data: { addon: name } });
}

/** Makes `objects` the only objects of the record. Nothing is deleted until they are ready. */
async function converge(
  tools: AddonTools,
  record: AddonRecord,
  objects: readonly KubeObject[],
  mask: Mask,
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
      if (why !== undefined) return why;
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
function isUntyped(error: unknown): boolean {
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
  await api(`apply ${describeObject(ref)}`, path, { ...applyPatch(body), query: APPLY_QUERY });
  return ref;
}

/** Deletes the objects that still have the entry's label, last first, and waits until they are gone. */
export async function deleteObjects(tools: AddonTools, record: AddonRecord): Promise<void> {
  const doomed: ObjectRef[] = [];
  const uids = new Map<ObjectRef, string | undefined>();
  const others = (await readRecords(tools.api)).filter(
    ({ name, kind }) => kind === 'manifests' && name !== record.name,
  );
  for (const ref of record.objects.filter((one) => !isKept(one)).reverse()) {
    const { metadata } = (await tools.request('read', ref)) ?? {};
    if (metadata?.labels?.[ENTRY_LABEL] !== record.name) continue;
    // Several entries can list one object. It goes with the last of them.
    const heir = others.find(({ objects }) => objects.some((one) => keyOf(one) === keyOf(ref)))?.name;
    if (heir === undefined) doomed.push(ref);
    else await tools.request('label', ref, mergePatch({ metadata: { labels: { [ENTRY_LABEL]: heir } } }));
    uids.set(ref, metadata.uid);
  }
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
