// Finds the workers that a staged upgrade holds back, so that no other command upgrades them. Pure.
import { isDeepStrictEqual } from 'node:util';
import { withPreviousNetwork } from '../../cluster/network/former-network.ts';
import type { Observation } from '../../cluster/observed.ts';
import { clusterView } from '../../cluster/view/view.ts';
import { findByName, memoizeByObject } from '../../core/per-object.ts';
import { isPresent } from '../../core/reading.ts';
import type { ClusterRecord } from '../../node/cluster-record.ts';
import { hasJoined } from '../../node/facts/joined.ts';
import type { HeldWorkers } from '../../spec/settings/held-workers.ts';
import { type ClusterSpec, machinesOf } from '../../spec/types.ts';
import { isOlder, isWithinSkew, newestFirst } from '../../spec/versions/versions.ts';
import { controlPlaneVersions, installedVersion } from './known-state.ts';

/** cluster.yaml, and what only the cluster knows: a former pod network, and the stage of an upgrade. */
export function specInCluster(spec: ClusterSpec, observed: Observation): ClusterSpec {
  return withStage(observed)(withPreviousNetwork(spec, observed));
}

/** Cluster views are cached per spec object, so the same input must return the same object. */
const withStage = memoizeByObject((observed: Observation) =>
  memoizeByObject((spec: ClusterSpec): ClusterSpec => {
    const held = heldWorkers(spec, observed);
    return isDeepStrictEqual(held, spec.stage?.held ?? {}) ? spec : { ...spec, stage: { held } };
  }),
);

export function heldWorkers(spec: ClusterSpec, observed: Observation): HeldWorkers {
  const { kube, stored } = observed;
  if (spec.stage?.isChosen) return spec.stage.held;
  const record = (isPresent(kube) ? kube : stored)?.record;
  if (record !== undefined) return heldByRecord(spec, observed, record);
  if ((isPresent(kube) && !kube.unreadableRecord) || clusterView(spec, observed).life === 'new') return {};
  return spec.stage?.held ?? heldByMachines(spec, observed);
}

/** A worker that joins between the stages gets the version that the applications are known to run on. */
function heldByRecord(spec: ClusterSpec, { kube }: Observation, record: ClusterRecord): HeldWorkers {
  const { heldWorkers: held = {}, machines } = record;
  const [newest] = newestFirst(Object.values(held));
  if (newest === undefined) return {};
  const added = machinesOf(spec, 'worker').filter(({ name }) => findByName(machines, name) === undefined);
  // No worker changes while the API is unread.
  const nodes = isPresent(kube) ? kube.nodes : [];
  const versions = added.map(({ name }) => [name, findByName(nodes, name)?.version ?? newest]);
  return { ...held, ...Object.fromEntries(versions) };
}

/**
 * Without a current record, every worker that is behind the control planes keeps its version. `otherwise`: for workers
 * that are empty or do not respond.
 */
export function heldByMachines(spec: ClusterSpec, observed: Observation, otherwise: HeldWorkers = {}): HeldWorkers {
  const to = spec.kubernetesVersion;
  if (isOlder(controlPlaneVersions(spec.machines, observed).at(-1) ?? to, to)) return {};
  const versions = machinesOf(spec, 'worker').flatMap(({ name }) => {
    const facts = observed.machines[name]?.facts;
    const version = (facts && hasJoined(facts) ? installedVersion(facts) : undefined) ?? otherwise[name] ?? to;
    return isOlder(version, to) && isWithinSkew(version, to) ? [[name, version]] : [];
  });
  return Object.fromEntries(versions);
}
