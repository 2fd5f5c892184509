// Which objects of a chart exist already, and whether its release may have them.
import type { LiveObject } from '../cluster/addons/charts/live-objects.ts';
import { type AddonRecord, describeObject, type ObjectRef, releaseName } from '../cluster/addons/charts/record.ts';
import { DIGEST_ANNOTATION } from '../cluster/kube/addons.ts';
import { mergePatch } from '../cluster/kube/resources.ts';
import { QuorateError } from '../core/errors.ts';
import type { KubeObject } from '../node/object.ts';
import type { AddonEntry } from '../spec/settings/charts.ts';
import { KEPT_ANNOTATION } from './keep.ts';
import { refOf } from './objects.ts';
import type { AddonTools } from './run.ts';

const [NAME, NAMESPACE] = ['meta.helm.sh/release-name', 'meta.helm.sh/release-namespace'];

export function isOfRelease({ annotations = {} }: LiveObject['metadata'], record: AddonRecord): boolean {
  return annotations[NAME] === releaseName(record) && annotations[NAMESPACE] === record.namespace;
}

/** A release that has the object again clears the mark, so that no other entry takes it. */
export async function takeKept(tools: AddonTools, record: AddonRecord, refs: readonly ObjectRef[]): Promise<void> {
  const annotations = { [NAME]: releaseName(record), [NAMESPACE]: record.namespace, [KEPT_ANNOTATION]: null };
  const patch = mergePatch({ metadata: { annotations, labels: { 'app.kubernetes.io/managed-by': 'Helm' } } });
  for (const ref of refs) await tools.request('take over', ref, patch);
}

/**
 * Returns the objects that quorate has kept from an earlier entry. `isLeaving`: the object's entry is removed first.
 * Throws ADDON_CONFLICT for objects of others.
 */
export async function checkOwnership(
  { request }: AddonTools,
  entry: AddonEntry,
  record: AddonRecord,
  objects: readonly KubeObject[],
  isLeaving = (_metadata: LiveObject['metadata']) => false,
): Promise<readonly ObjectRef[]> {
  const [kept, foreign]: [ObjectRef[], string[]] = [[], []];
  for (const ref of objects.map((object) => refOf(object, record.namespace))) {
    const { metadata } = (await request('read', ref)) ?? {};
    if (metadata === undefined || isLeaving(metadata)) continue;
    const name = describeObject({ ...metadata, kind: ref.kind });
    if (metadata.annotations?.[KEPT_ANNOTATION] !== undefined) kept.push(ref);
    else if (isOfRelease(metadata, record)) continue;
    else if (metadata.annotations?.[DIGEST_ANNOTATION] !== undefined)
      throw conflict(entry, `${name} is one of quorate's own objects`, 'switch it off in the values of the chart');
    else if (!entry.takeOver) foreign.push(name);
  }
  if (foreign.length === 0) return kept;
  const text = `these objects exist, and belong to another release or to none: ${foreign.join(', ')}`;
  throw conflict(entry, text, 'to give them to this release, add takeOver: true to the entry');
}

export function conflict({ name }: AddonEntry, text: string, hint: string): QuorateError {
  return new QuorateError('ADDON_CONFLICT', `add-on ${name}: ${text}`, { hint, data: { addon: name } });
}
