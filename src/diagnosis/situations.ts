// Which of the checks' faults are reported, and which follow from others.

import { runChecks } from '../cluster/findings/condition.ts';
import { broken, type Situation, type Stage } from '../cluster/findings/finding.ts';
import { isSituation } from '../cluster/findings/views.ts';
import { memberLog } from '../cluster/health/etcd/quorum.ts';
import { unfinishedRun } from '../cluster/health/etcd/rewinds.ts';
import { CHECKS } from '../cluster/health/health.ts';
import type { Observation } from '../cluster/observed.ts';
import { blockingRewind } from '../cluster/view/unfinished-rewind.ts';
import { clusterView } from '../cluster/view/view.ts';
import { isOurs } from '../spec/owners.ts';
import { type ClusterSpec, etcdMachines } from '../spec/types.ts';
import { blockedWrites, deletedObjects, editedObjects } from './causes/api-objects.ts';
import { hardwareCauses } from './causes/hardware.ts';
import { knownFaults, lowestLayers } from './causes/layers.ts';
import { fold, foldInTurn } from './fold.ts';

/**
 * All current situations, the most serious first. `known`: causes that other checks have found. A known cause hides its
 * symptoms on that machine, because fixing the symptoms would not help.
 */
export function situationsOf(
  spec: ClusterSpec,
  observed: Observation,
  known: readonly Situation[] = [],
): readonly Situation[] {
  const found = findSituations(spec, observed, known);
  return foldInTurn(
    fold(found, lowestLayers(found)).map(({ isEvidence: _, ...one }) => one),
    [
      (all) => hardwareCauses(spec, all),
      (all) => blockedWrites(observed, all),
      (all) => deletedObjects(spec, observed, all),
      (all) => editedObjects(spec, observed, all),
    ],
  );
}

function findSituations(spec: ClusterSpec, observed: Observation, known: readonly Situation[]): readonly Situation[] {
  const { life, leader } = clusterView(spec, observed);
  if (life === 'new' || blockingRewind(observed)) return unfinishedRun(spec, observed);
  const all = runChecks(CHECKS, spec, observed).filter(isSituation);
  const at = (stage: Stage | undefined) => all.filter((one) => one.stage === stage);
  if (at('alone').length > 0) return at('alone').slice(0, 1);
  const causes = [...at('root'), ...known].map((cause): Situation => ({ ...cause, layer: 'machine' }));
  if (leader === undefined) return withoutLeader(spec, observed, at('no-leader'), causes, at('below-etcd'));
  const others = [...at('below-etcd'), ...at(undefined)];
  return fold([...causes, ...others], knownFaults(causes, others));
}

function withoutLeader(
  spec: ClusterSpec,
  observed: Observation,
  lost: readonly Situation[],
  causes: readonly Situation[],
  below: readonly Situation[],
): readonly Situation[] {
  if (causes.some(({ id }) => id === 'up-refused') && !isOurs(spec, 'etcd')) return causes;
  // Starting members does not help if a known cause keeps them down.
  if (lost.some(({ id }) => id !== 'etcd-silent')) return [...lost, ...causes];
  const isOnMember = ({ machine }: Situation) =>
    machine === undefined || etcdMachines(spec).some(({ name }) => name === machine);
  // They do not explain etcd's own conditions, so `diagnose` still reports the lost quorum.
  const stoppingApi = (one: Situation): Situation =>
    isOnMember(one) ? { ...one, covers: [...(one.covers ?? []), ...broken('api-servers')] } : one;
  if (causes.some(isOnMember)) return causes.map(stoppingApi);
  if (below.some((one) => !one.isContained && isOnMember(one))) return [...below.map(stoppingApi), ...causes];
  const down =
    etcdMachines(spec).find(({ name }) => observed.machines[name]?.facts?.running.includes('etcd') === false) ??
    etcdMachines(spec)[0];
  return [...lost.map((one) => ({ ...one, ...(down && memberLog(observed, down)) })), ...causes, ...below];
}
