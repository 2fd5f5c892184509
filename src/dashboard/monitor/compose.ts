// Composes the picture that the dashboard shows.

import { clusterBackend } from '../../cluster/backend.ts';
import type { Observation } from '../../cluster/observed.ts';
import { findByName } from '../../core/per-object.ts';
import { ifPresent } from '../../core/reading.ts';
import { judgedStatus } from '../../diagnosis/cluster-status.ts';
import type { Gathered } from '../../diagnosis/gathered.ts';
import { type ClusterSpec, loadBalancers } from '../../spec/types.ts';
import type { ClusterState, UnlistedNode } from './picture.ts';

/** `evidence`: what the last full inspection has gathered. `observed` may be newer. */
export function buildClusterState(spec: ClusterSpec, observed: Observation, evidence?: Gathered): ClusterState {
  const { situations, headroom, ...status } = judgedStatus(spec, { ...evidence, observed });
  const unlisted = unlistedNodes(spec, observed);
  return {
    takenAtMs: observed.takenAtMs,
    status,
    balancers: loadBalancers(spec).map(({ name }) => name),
    situations,
    headroom,
    ...(unlisted.length > 0 && { unlisted }),
  };
}

function unlistedNodes(spec: ClusterSpec, { kube }: Observation): readonly UnlistedNode[] {
  const managed = clusterBackend(spec).managedMachines(kube);
  return (ifPresent(kube)?.nodes ?? [])
    .filter(({ name }) => findByName(spec.machines, name) === undefined)
    .map(({ name, ready, schedulable }) => ({ name, zone: findByName(managed, name)?.zone, ready, schedulable }));
}

/** Values that change constantly. They do not count as a change; the charts show them. */
const VOLATILE_FIELDS = [
  'takenAtMs',
  'recordedAt',
  'renewedAgoMs',
  'ageMs',
  'raftIndex',
  'dbSizeBytes',
  'dbInUseBytes',
  'detail',
  'headroom',
  'inspectedAgoMs',
  'meanwhile',
] as const satisfies readonly string[];

/** A fingerprint of the picture that changes only when something has happened, not merely as time passes. */
export function stateFingerprint(picture: ClusterState): string {
  return JSON.stringify(picture, (key, value) =>
    (VOLATILE_FIELDS as readonly string[]).includes(key) ? undefined : value,
  );
}
