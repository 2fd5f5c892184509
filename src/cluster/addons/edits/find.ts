// Finds the shipped objects that somebody has edited. Writes nothing.
import { mapLimit } from '../../../core/concurrency.ts';
import { hasCode } from '../../../core/errors.ts';
import { CONTAINERS } from '../../../node/addons/index.ts';
import type { ClusterSpec } from '../../../spec/types.ts';
import { blockerIn } from '../../admission/admission.ts';
import { addonKey, listAddons } from '../../kube/addons.ts';
import type { KubernetesObject } from '../../kube/api-types.ts';
import { httpStatus, type KubeClient, overFewConnections } from '../../kube/client.ts';
import { withPreviousNetwork } from '../../network/former-network.ts';
import type { Observed } from '../../observed.ts';
import { asRestored, isAsPlanted, readObject } from '../apply-addon.ts';
import { compareObject, hasEditor, isOutdated } from './compare.ts';
import type { ObjectEdit, ObjectEdits } from './edit.ts';
import { type ShippedObject, shippedObjects } from './shipped.ts';

/** Leaves connections for the other checks. */
const CONCURRENCY = 2;
const TIMED_OUT = 504;

/** Nothing while the cluster is being built. `addons`: a fresh list. Throws the errors of KubeClient. */
export async function findEdits(
  kube: KubeClient,
  spec: ClusterSpec,
  observed: Observed,
  addons?: readonly KubernetesObject[],
): Promise<ObjectEdits> {
  const shipped = observed.kube?.record ? shippedObjects(withPreviousNetwork(spec, observed), observed) : [];
  if (shipped.length === 0) return { edits: [], unchecked: [] };
  const objects = addons ?? (await listAddons(overFewConnections(kube)));
  const listed = new Map(objects.map((object) => [addonKey(object), object]));
  // Objects of an add-on that quorate has not installed are the user's, whatever their names.
  const installed = new Set(
    shipped.flatMap(({ key, addon, outline }) => (listed.has(key) && !CONTAINERS.includes(outline.kind) ? addon : [])),
  );
  const misplaced = new Set(observed.kube?.misplaced?.map(({ key }) => key));
  const candidates = shipped.filter(({ key, addon }) => installed.has(addon) && !misplaced.has(key));
  let timeout: string | undefined;
  const results = await mapLimit(candidates, CONCURRENCY, async (object) => {
    try {
      // A webhook that hangs would hold up each dry run in turn.
      return { key: object.key, found: timeout ?? (await findEdit(kube, object, listed.get(object.key))) };
    } catch (error) {
      if (!hasCode(error, 'KUBE_FAILED')) throw error;
      // The API's message may quote the object.
      const cause = blockerIn(error.message)?.name ?? `HTTP ${httpStatus(error)}`;
      const why = `the API refused the dry run (${cause})`;
      if (httpStatus(error) === TIMED_OUT) timeout = 'a dry run timed out';
      return { key: object.key, found: timeout ?? why };
    }
  });
  return {
    edits: results.flatMap(({ found }) => (typeof found === 'object' ? found : [])),
    unchecked: results.flatMap(({ key, found }) => (typeof found === 'string' ? { key, why: found } : [])),
  };
}

/** A string says why the object cannot be compared. */
async function findEdit(
  kube: KubeClient,
  { key, addon, outline, complete }: ShippedObject,
  listed: KubernetesObject | undefined,
): Promise<ObjectEdit | string | undefined> {
  const isDefinition = outline.kind === 'CustomResourceDefinition';
  // Definitions are large, so the list has only their metadata. Any edit of a spec raises the generation.
  if (isDefinition && listed?.metadata?.generation === 1 && !hasEditor(listed)) return undefined;
  // `kubectl replace` may have dropped the label by which objects are listed.
  const live = listed === undefined || isDefinition ? await readObject(kube, outline) : listed;
  if (live === undefined) return undefined;
  const isSeed = 'seed' in outline;
  if (isSeed && (isAsPlanted({ ...live, apiVersion: outline.apiVersion }) || isOutdated(outline, live)))
    return undefined;
  if ('upstream' in outline && isOutdated(outline, live) && !hasEditor(live)) return undefined;
  const shipped = await complete();
  if (typeof shipped === 'string') return shipped;
  const found = await compareObject(kube, await asRestored(kube, shipped, live), live);
  if (found.changed.length + found.added.length === 0) return undefined;
  return { key, addon, ...found, ...(isSeed && { isSeed }) };
}
