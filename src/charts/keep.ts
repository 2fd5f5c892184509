// Keeps definitions and volumes when an add-on is removed, or drops them in a new version.

import { listObjects } from '../cluster/addons/charts/live-objects.ts';
import type { ObjectRef } from '../cluster/addons/charts/record.ts';
import { mergePatch } from '../cluster/kube/resources.ts';
import type { KubeObject } from '../node/object.ts';
import { keptOf, refOf } from './objects.ts';
import type { Resources } from './resources.ts';

const RETAIN = mergePatch({ spec: { persistentVolumeClaimRetentionPolicy: { whenDeleted: 'Retain' } } });

/** The garbage collector deletes claims together with their owner. Call this before deleting `doomed`. */
export async function disownClaims(resources: Resources, doomed: readonly ObjectRef[]): Promise<void> {
  const { api, request } = resources;
  for (const ref of doomed.filter(({ apiVersion, kind }) => apiVersion === 'apps/v1' && kind === 'StatefulSet'))
    await request('keep the volumes of', ref, RETAIN);
  for (const namespace of new Set(doomed.flatMap((ref) => ref.namespace ?? []))) {
    const path = `/api/v1/namespaces/${namespace}/persistentvolumeclaims`;
    for (const { metadata } of await listObjects(api, path, '')) {
      const { name, ownerReferences: owners = [] } = metadata;
      const ownerReferences = owners.filter(
        (owner) =>
          !doomed.some((ref) => ref.namespace === namespace && ref.kind === owner.kind && ref.name === owner.name),
      );
      if (ownerReferences.length === owners.length) continue;
      await api(`keep claim ${namespace}/${name}`, `${path}/${name}`, mergePatch({ metadata: { ownerReferences } }));
    }
  }
}

/** On objects that outlive their release, so that a later entry may take them over. */
export const KEPT_ANNOTATION = 'quorate/kept';

const KEEP = mergePatch({
  metadata: { annotations: { 'helm.sh/resource-policy': 'keep', [KEPT_ANNOTATION]: 'true' } },
});

/** Helm's upgrade and rollback read the policy from the live object. `dropped`: what Helm is about to delete. */
export async function markAsKept(
  { request }: Resources,
  dropped: readonly KubeObject[],
  namespace: string,
): Promise<void> {
  for (const object of keptOf(dropped)) await request('annotate', refOf(object, namespace), KEEP);
}
