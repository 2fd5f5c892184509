// Which of the checks' faults are reported, and which follow from others.

import { runChecks } from '../cluster/findings/condition.ts';
import { broken, type Situation } from '../cluster/findings/finding.ts';
import { isBelow, type Layer } from '../cluster/findings/layers.ts';
import { isSituation } from '../cluster/findings/views.ts';
import { machineOf } from '../cluster/findings/where.ts';
import { memberLog } from '../cluster/health/etcd/quorum.ts';
import { CHECKS } from '../cluster/health/health.ts';
import { unfinishedFindings } from '../cluster/health/unfinished/check.ts';
import type { Observation } from '../cluster/observed.ts';
import { blockingRewind } from '../cluster/view/unfinished-rewind.ts';
import { clusterView } from '../cluster/view/view.ts';
import { isOurs } from '../spec/owners.ts';
import { type ClusterSpec, etcdMachines } from '../spec/types.ts';
import { hostFaults } from './causes/layers.ts';
import { applyRules, RULES_BEFORE_LOGS } from './causes/rules.ts';
import { fold } from './fold.ts';

/** All current situations, the most serious first. `probed`: what probes between machines have found. */
export function situationsOf(
  spec: ClusterSpec,
  observed: Observation,
  probed: readonly Situation[] = [],
): readonly Situation[] {
  return applyRules(RULES_BEFORE_LOGS, spec, { observed }, findSituations(spec, observed, probed));
}

/** A restore or recovery explains why the machines seem empty, or the control plane is down. */
export function unfinishedRewinds(spec: ClusterSpec, observed: Observation): readonly Situation[] {
  return unfinishedFindings(spec, observed)
    .filter(isSituation)
    .filter(({ id }) => id !== 'run-interrupted');
}

/** The faults that are worth reporting. A fault in one of the lowest layers makes the others meaningless. */
function findSituations(spec: ClusterSpec, observed: Observation, probed: readonly Situation[]): readonly Situation[] {
  const { life, leader } = clusterView(spec, observed);
  if (life === 'new' || blockingRewind(observed)) return unfinishedRewinds(spec, observed);
  // causes/unfinished-runs.ts adds the other unfinished operations, once the causes on their machines are known.
  const checked = runChecks(CHECKS, spec, observed)
    .filter(isSituation)
    .filter(({ isOfRun }) => !isOfRun);
  const all = [...checked, ...probed];
  const at = (layer: Layer) => all.filter((one) => one.layer === layer);
  const [operations, [alone], hosts] = [at('operation'), at('cluster'), at('host')];
  if (alone !== undefined) return [...operations, alone];
  const belowEtcd = all.filter(({ isBelowEtcd }) => isBelowEtcd);
  if (leader === undefined) return [...operations, ...withoutLeader(spec, observed, at('quorum'), hosts, belowEtcd)];
  const others = [...belowEtcd, ...all.filter((one) => !one.isBelowEtcd && !isBelow(one, 'machine'))];
  return fold([...operations, ...hosts, ...others], hostFaults(hosts, others));
}

/** `lost`: the findings about the quorum. A fault of a member's host, or of what starts etcd, replaces them. */
function withoutLeader(
  spec: ClusterSpec,
  observed: Observation,
  lost: readonly Situation[],
  hosts: readonly Situation[],
  below: readonly Situation[],
): readonly Situation[] {
  if (hosts.some(({ id }) => id === 'up-refused') && !isOurs(spec, 'etcd')) return hosts;
  // Any other finding about the quorum names its cause, such as machines that are switched off.
  if (lost.some(({ id }) => id !== 'etcd-silent')) return [...lost, ...hosts];
  const isOnMember = (one: Situation) =>
    machineOf(one) === undefined || etcdMachines(spec).some(({ name }) => name === machineOf(one));
  // A fault of a member's machine explains the API servers, not etcd's conditions,
  // so `diagnose` still reports the lost quorum.
  const stoppingApi = (one: Situation): Situation =>
    isOnMember(one) ? { ...one, covers: [...(one.covers ?? []), ...broken('api-servers')] } : one;
  if (hosts.some(isOnMember)) return hosts.map(stoppingApi);
  if (below.some((one) => !one.isContained && isOnMember(one))) return [...below.map(stoppingApi), ...hosts];
  const down =
    etcdMachines(spec).find(({ name }) => observed.machines[name]?.facts?.running.includes('etcd') === false) ??
    etcdMachines(spec)[0];
  return [...lost.map((one) => ({ ...one, ...(down && memberLog(observed, down)) })), ...hosts, ...below];
}
