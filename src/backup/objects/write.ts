// Carries out a plan of objects. A run that was killed is finished by planning again.
import { httpStatus, type KubeClient } from '../../cluster/kube/client.ts';
import { requestObject } from '../../cluster/kube/objects.ts';
import { collectionPath, mergePatch, objectPath } from '../../cluster/kube/resources.ts';
import type { Context } from '../../core/context.ts';
import { hasCode, messageOf } from '../../core/errors.ts';
import { firstLine } from '../../core/text.ts';
import { waitFor } from '../../core/wait.ts';
import { type StoredObject, titleOf } from './catalogue.ts';
import { RESTORED } from './content.ts';
import { type PlannedObject, readPresent } from './plan.ts';
import { mayStartPods, withAnnotations } from './prepare.ts';

const READY_DEADLINE_MS = 120_000;
/** A pod without one of these would start on an empty volume, or generate a new password for its old data. */
const STATE = /^(Namespace|PersistentVolume|PersistentVolumeClaim|Secret|ConfigMap|NetworkPolicy)$/;

/** Returns why objects were not written. Throws API_UNREACHABLE, ABORTED. */
export async function writeObjects(
  ctx: Context,
  kube: KubeClient,
  planned: readonly PlannedObject[],
  takenAt: string,
): Promise<ReadonlyMap<PlannedObject, string>> {
  const failures = new Map<PlannedObject, string>();
  let missing: string | undefined;
  for (const one of planned.filter(({ action }) => action !== 'keep')) {
    if (missing !== undefined && mayStartPods(one.object)) {
      failures.set(one, `not tried without ${missing}`);
      continue;
    }
    try {
      await write(ctx, kube, one, withAnnotations(one.body, { ...one.body.metadata.annotations, [RESTORED]: takenAt }));
      ctx.emit('note', { text: `${one.action} ${titleOf(one.object)}` });
    } catch (error) {
      if (!hasCode(error, 'KUBE_FAILED', 'WAIT_TIMED_OUT')) throw error;
      // A refusal may quote the value.
      failures.set(
        one,
        one.object.kind === 'Secret' ? `refused with HTTP ${httpStatus(error)}` : firstLine(messageOf(error)),
      );
      if (STATE.test(one.object.kind)) missing ??= titleOf(one.object);
    }
  }
  for (const one of planned) if (!failures.has(one)) await linkOwners(kube, one, takenAt);
  return failures;
}

async function write(ctx: Context, kube: KubeClient, one: PlannedObject, body: StoredObject): Promise<void> {
  const { served, action, present } = one;
  const [what, path] = [`${action} ${titleOf(body)}`, objectPath(served, body.metadata)];
  const { resourceVersion, finalizers, ownerReferences } = present?.metadata ?? {};
  if (action === 'rebind') {
    const claimRef = { ...(body.spec as { claimRef: object }).claimRef, uid: null, resourceVersion: null };
    await kube.request(what, path, mergePatch({ metadata: { resourceVersion }, spec: { claimRef } }));
    return;
  }
  if (action === 'overwrite') {
    const metadata = { ...body.metadata, resourceVersion, finalizers, ownerReferences };
    await kube.request(what, path, { method: 'PUT', body: { ...body, metadata } });
    return;
  }
  try {
    await kube.request(what, collectionPath(served, body.metadata.namespace), { method: 'POST', body });
  } catch (error) {
    if (httpStatus(error) !== 409) throw error;
    // A controller was faster. Its ServiceAccount lacks the pull secrets.
    if (body.kind === 'ServiceAccount') await kube.request(what, path, mergePatch(body));
    else ctx.emit('warning', { text: `${titleOf(body)} was created meanwhile, and is kept` });
  }
  if (body.kind !== 'CustomResourceDefinition') return;
  await waitFor(ctx, { condition: `${titleOf(body)} is established`, deadlineMs: READY_DEADLINE_MS }, async () => {
    const { status } = await kube.get('CustomResourceDefinition', body.metadata);
    return status?.conditions?.some((each) => each.type === 'Established' && each.status === 'True') || 'not yet';
  });
}

/** With the old UID of its owner, the garbage collector would delete an object at once. So owners come last. */
async function linkOwners(kube: KubeClient, one: PlannedObject, takenAt: string): Promise<void> {
  const { ownerReferences = [], namespace } = one.object.metadata;
  const present = ownerReferences.length === 0 ? undefined : await readPresent(kube, one);
  if (present?.metadata.annotations?.[RESTORED] !== takenAt || present.metadata.ownerReferences?.length) return;
  const owners = [];
  for (const owner of ownerReferences) {
    const found = await requestObject(kube, 'read', { ...owner, metadata: { name: owner.name, namespace } }).catch(
      unlessRefused,
    );
    if (found?.metadata?.uid && !found.metadata.deletionTimestamp) owners.push({ ...owner, uid: found.metadata.uid });
  }
  const patch = mergePatch({
    metadata: { resourceVersion: present.metadata.resourceVersion, ownerReferences: owners },
  });
  if (owners.length > 0)
    await kube
      .request(`link ${titleOf(present)}`, objectPath(one.served, present.metadata), patch)
      .catch(unlessRefused);
}

/** An object without an owner works, and its controller may adopt it. */
function unlessRefused(error: unknown): undefined {
  if (!hasCode(error, 'KUBE_FAILED')) throw error;
  return undefined;
}
