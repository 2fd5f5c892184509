// Gives restored objects back to their owners and field managers. Each step reads what is left to do from the object.

import { readObject } from '../../cluster/addons/apply-addon.ts';
import type { V1OwnerReference } from '../../cluster/kube/api-types.ts';
import { mergePatch } from '../../cluster/kube/resources.ts';
import { mapLimit } from '../../core/concurrency.ts';
import type { Context } from '../../core/context.ts';
import type { StoredObject } from './catalogue.ts';
import { PAUSED } from './content.ts';
import { isManagedByRestore, restoredManagers } from './field-managers.ts';
import { isRestored, type PlannedObject, type Restore, readPresent, warned } from './planned.ts';
import { refusalOf, retryConflicts, send } from './requests.ts';
import { restoreCurrentRevision } from './revisions.ts';

/** Throws API_UNREACHABLE, ABORTED. */
export async function handOver(
  ctx: Context,
  restore: Restore,
  written: readonly PlannedObject[],
): Promise<readonly PlannedObject[]> {
  let results = written;
  for (const [step, failure] of [
    [restoreCurrentRevision, 'it would replace an older pod by an updated one'],
    [linkOwners, 'it has no owner'],
    [resume, 'its operator is still paused'],
    [restoreManagers, 'a server-side apply may conflict'],
  ] as const) {
    results = await mapLimit(results, 4, async (one) => {
      try {
        // `latest` may be another backup than that of the run that was killed.
        if (isRestored(one, restore) || isPaused(one)) await step(ctx, restore, one);
        return one;
      } catch (error) {
        const text = `${failure}: ${refusalOf(one, error)}`;
        return step === resume ? { ...one, error: text } : warned(one, text);
      }
    });
  }
  return results;
}

const isPaused = ({ present, body }: PlannedObject): boolean =>
  PAUSED in ((present ?? body).metadata.annotations ?? {});

/** `change` returns the fields of metadata to set, or undefined for none. */
function patchMetadata(
  ctx: Context,
  { kube }: Restore,
  one: PlannedObject,
  change: (present: StoredObject) => object | undefined,
): Promise<void> {
  return retryConflicts(ctx, async () => {
    const present = await readPresent(kube, one);
    const fields = present && change(present);
    const resourceVersion = present?.metadata.resourceVersion;
    if (fields !== undefined) await send(kube, one, mergePatch({ metadata: { ...fields, resourceVersion } }));
  });
}

export function restoreManagers(ctx: Context, restore: Restore, one: PlannedObject): Promise<void> {
  return patchMetadata(ctx, restore, one, (present) =>
    isManagedByRestore(present) ? { managedFields: restoredManagers(one.object, present) } : undefined,
  );
}

async function resume(ctx: Context, restore: Restore, one: PlannedObject): Promise<void> {
  if (!isPaused(one)) return;
  await patchMetadata(ctx, restore, one, ({ metadata }) => {
    const key = metadata.annotations?.[PAUSED];
    return key === undefined ? undefined : { annotations: { [key]: null, [PAUSED]: null } };
  });
}

/** With the old UID of its owner, the garbage collector would delete an object at once. So owners come last. */
async function linkOwners(ctx: Context, restore: Restore, one: PlannedObject): Promise<void> {
  const { ownerReferences: saved = [], namespace } = one.object.metadata;
  const ownerReferences: V1OwnerReference[] = [];
  for (const owner of saved) {
    const found = await readObject(restore.kube, { ...owner, metadata: { name: owner.name, namespace } });
    const { uid, deletionTimestamp } = found?.metadata ?? {};
    // Operators recognise a restore by claims without owners, as Velero leaves them, and adopt those.
    const isAdopted = one.served.id === 'persistentvolumeclaims' && uid !== owner.uid;
    if (uid !== undefined && deletionTimestamp === undefined && !isAdopted) ownerReferences.push({ ...owner, uid });
  }
  if (ownerReferences.length === 0) return;
  await patchMetadata(ctx, restore, one, ({ metadata }) =>
    metadata.ownerReferences?.length ? undefined : { ownerReferences },
  );
}
