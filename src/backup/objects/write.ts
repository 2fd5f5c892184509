// Carries out a plan of objects. A run that was killed is finished by planning again.
import { httpStatus } from '../../cluster/kube/client.ts';
import { mergePatch } from '../../cluster/kube/resources.ts';
import type { Context } from '../../core/context.ts';
import { hasCode, messageOf, QuorateError } from '../../core/errors.ts';
import { waitFor } from '../../core/time/wait.ts';
import { withoutRefused } from './addresses.ts';
import { type StoredObject, titleOf } from './catalogue.ts';
import { moveDataBack, volumeNameOf } from './claims.ts';
import { RESTORED } from './content.ts';
import { authorsOf } from './field-managers.ts';
import { handOver, restoreManagers } from './hand-over.ts';
import { isRestored, isWritten, type PlannedObject, type Restore, readPresent, warned } from './planned.ts';
import { finalizersOf, mayStartPods, prepared, replacing, withAnnotations } from './prepare.ts';
import { failedWebhook, refusalOf, retryConflicts, send } from './requests.ts';
import { awaitOlderPods } from './revisions.ts';
import { differingFields } from './verify.ts';

const READY_DEADLINE_MS = 120_000;
/** A pod without one of these would start on an empty volume, or generate a new password for its old data. */
const STATE = /^(Namespace|PersistentVolume|PersistentVolumeClaim|Secret|ConfigMap|NetworkPolicy)$/;

interface Attempted extends PlannedObject {
  readonly needsWebhook?: boolean;
}

/** Returns what became of each object. Throws API_UNREACHABLE, MACHINE_UNREACHABLE, ABORTED. */
export async function writeObjects(
  ctx: Context,
  restore: Restore,
  planned: readonly PlannedObject[],
): Promise<readonly PlannedObject[]> {
  let results = await writeEach(ctx, restore, planned, isWritten);
  const blocked = () => results.find(({ needsWebhook }) => needsWebhook);
  // A restored Deployment may serve the webhook, as in the namespace of an operator.
  if (blocked() && results.some((one) => one.served.id.endsWith('.apps') && isRestored(one, restore))) {
    const wait = { condition: 'admission webhooks respond', deadlineMs: READY_DEADLINE_MS, intervalMs: 2000 };
    await waitFor(ctx, { ...wait, isFinal: () => true }, async () => {
      results = await writeEach(ctx, restore, results, ({ error }) => error !== undefined);
      return blocked()?.error ?? true;
    }).catch((error: unknown) => {
      if (!hasCode(error, 'WAIT_TIMED_OUT')) throw error;
    });
  }
  return handOver(ctx, restore, results);
}

async function writeEach(
  ctx: Context,
  restore: Restore,
  planned: readonly Attempted[],
  isDue: (one: Attempted) => boolean,
): Promise<Attempted[]> {
  const results: Attempted[] = [];
  let missing: string | undefined;
  const lostVolumes = new Set<string | undefined>();
  for (const one of planned) {
    // A claim that exists looks restored to the next run.
    const lacksVolume = one.served.id === 'persistentvolumeclaims' && lostVolumes.has(volumeNameOf(one.body));
    const revisions = results.filter(({ revisionOf }) => revisionOf && revisionOf === titleOf(one.object));
    const lacks = mayStartPods(one.object) || lacksVolume ? missing : undefined;
    const refused = revisions.find(({ error }) => error !== undefined);
    const without = lacks ?? (refused && titleOf(refused.object));
    const held = { ...one, error: `not tried without ${without}` };
    const result = !isDue(one) ? one : without ? held : await attempt(ctx, restore, one, revisions);
    results.push(result);
    if (result.error === undefined || !STATE.test(one.object.kind)) continue;
    missing ??= titleOf(one.object);
    if (one.served.id === 'persistentvolumes') lostVolumes.add(one.object.metadata.name);
  }
  return results;
}

async function attempt(
  ctx: Context,
  restore: Restore,
  one: Attempted,
  revisions: readonly PlannedObject[],
): Promise<Attempted> {
  const write = one.action === 'create' ? create : one.action === 'rebind' ? rebind : overwrite;
  try {
    if (one.served.id === 'persistentvolumes') await moveDataBack(ctx, restore, one);
    const due = await awaitOlderPods(ctx, restore, one, revisions);
    const result = await retryConflicts(ctx, () => write(restore, due));
    ctx.emit('note', { text: `${result.action} ${titleOf(one.object)}` });
    // At once, because operators apply too. The hand-over tries again, and reports a refusal.
    if (isWritten(result)) await restoreManagers(ctx, restore, one).catch((error: unknown) => refusalOf(one, error));
    if (one.object.kind === 'CustomResourceDefinition') await awaitEstablished(ctx, restore, one.object);
    return { ...result, error: undefined, needsWebhook: false };
  } catch (error) {
    const refusal = refusalOf(one, error);
    if (one.error === undefined) ctx.emit('note', { text: `failed ${titleOf(one.object)}: ${refusal}` });
    return { ...one, error: refusal, needsWebhook: failedWebhook(error) !== undefined };
  }
}

const stamped = (body: StoredObject, { takenAt }: Restore): StoredObject =>
  withAnnotations(body, { ...body.metadata.annotations, [RESTORED]: takenAt });

async function create(restore: Restore, one: PlannedObject): Promise<PlannedObject> {
  try {
    await send(restore.kube, one, { method: 'POST', body: stamped(one.body, restore) });
    return one;
  } catch (error) {
    const status = httpStatus(error);
    // Admission also answers 409, and a Service that exists is refused for its address.
    const present = status === 409 || status === 422 ? await readPresent(restore.kube, one) : undefined;
    if (present !== undefined) return createdMeanwhile(restore, { ...one, present });
    const modest = status === undefined ? undefined : withoutRefused(one, messageOf(error));
    if (modest === undefined) throw error;
    return create(restore, modest);
  }
}

async function createdMeanwhile(
  restore: Restore,
  one: PlannedObject & { readonly present: StoredObject },
): Promise<PlannedObject> {
  const { object, present, body } = one;
  // Kubernetes creates the default one, without its pull secrets.
  if (object.kind === 'ServiceAccount' && authorsOf(present).length === 0) return overwrite(restore, one);
  if (one.data !== undefined && one.data !== 'gone' && volumeNameOf(present) !== volumeNameOf(body))
    throw new QuorateError(
      'KUBE_FAILED',
      'it was created meanwhile without its old volume; for that, delete the claim',
    );
  const fields = differingFields(object, present, prepared);
  const kept = { ...one, action: 'keep', fields, differs: undefined, note: undefined } as const;
  return warned(kept, 'it was created meanwhile, and is kept');
}

async function overwrite(restore: Restore, one: PlannedObject): Promise<PlannedObject> {
  const present = await readPresent(restore.kube, one);
  // A new status is no reason to stop, but an edit that the plan did not show is.
  if (!present || !one.present || differingFields(one.present, present).length > 0)
    throw new QuorateError('KUBE_FAILED', 'it was changed after the plan was made');
  const body = stamped(replacing(one.body, present), restore);
  const { resourceVersion, ownerReferences, finalizers = [] } = present.metadata;
  const metadata = {
    ...body.metadata,
    resourceVersion,
    ownerReferences,
    managedFields: one.object.metadata.managedFields,
    finalizers: [...new Set([...finalizers, ...finalizersOf(one.object)])],
  };
  await send(restore.kube, one, { method: 'PUT', body: { ...body, metadata } });
  return one;
}

async function rebind({ kube }: Restore, one: PlannedObject): Promise<PlannedObject> {
  const field = one.served.id === 'persistentvolumes' ? 'claimRef' : 'volumeSnapshotRef';
  const reference = { ...(one.body.spec as Record<string, object>)[field], uid: null, resourceVersion: null };
  const metadata = { resourceVersion: one.present?.metadata.resourceVersion };
  await send(kube, one, mergePatch({ metadata, spec: { [field]: reference } }));
  return one;
}

function awaitEstablished(ctx: Context, { kube }: Restore, crd: StoredObject): Promise<void> {
  return waitFor(ctx, { condition: `${titleOf(crd)} is established`, deadlineMs: READY_DEADLINE_MS }, async () => {
    const { status } = await kube.get('CustomResourceDefinition', crd.metadata);
    return status?.conditions?.some((each) => each.type === 'Established' && each.status === 'True') || 'not yet';
  });
}
