// Keeps definitions and volumes when an add-on is removed, or drops them in a new version.
import { listObjects } from '../cluster/charts/live-objects.ts';
import type { ObjectRef } from '../cluster/charts/record.ts';
import { mergePatch } from '../cluster/kube/resources.ts';
import { isKept } from './objects.ts';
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

const KEEP = mergePatch({ metadata: { annotations: { 'helm.sh/resource-policy': 'keep' } } });

/** Helm's upgrade and rollback read this annotation from the live object. */
export async function markAsKept({ request }: Resources, refs: readonly ObjectRef[]): Promise<void> {
  for (const ref of refs.filter(isKept)) await request('annotate', ref, KEEP);
}
