// What has happened to a cluster, and the one command that fixes it.

import { ifManaged } from '../../cluster/advice/advice.ts';
import { type NextStep, repairWith, repairWithUp } from '../../cluster/advice/next-step.ts';
import {
  type Explanation,
  explainsAll,
  explainsOn,
  NEEDS_API,
  NEEDS_MACHINE,
} from '../../cluster/findings/explains.ts';
import type { Finding, Situation, SituationRule } from '../../cluster/findings/finding.ts';
import { failingAddonChecks } from '../../cluster/health/addon-checks.ts';
import { staleNodes } from '../../cluster/health/current.ts';
import { observedDeadVoters } from '../../cluster/health/dead-voters.ts';
import { diagnosisFor } from '../../cluster/health/diagnosis.ts';
import { blockedFailoverPaths } from '../../cluster/health/endpoint/failover.ts';
import { brokenApiPaths } from '../../cluster/health/endpoint/node-balancers.ts';
import { brokenOwnersBalancer, floatingMachines } from '../../cluster/health/endpoint/owners-endpoint.ts';
import { faultyStandbys } from '../../cluster/health/endpoint/standbys.ts';
import { lostCredentials } from '../../cluster/health/layers/credentials.ts';
import { nodesUnderPressure, unreadyNodes } from '../../cluster/health/layers/kubelet.ts';
import { failedSandboxes, lostFlannelState } from '../../cluster/health/layers/pod-network.ts';
import { brokenServices, unresponsiveRuntimes } from '../../cluster/health/layers/services.ts';
import { brokenEtcdPods, brokenStaticPods, overriddenManifests } from '../../cluster/health/layers/static-pods.ts';
import { takenPorts } from '../../cluster/health/layers/taken-ports.ts';
import { changedAddresses, movedCluster } from '../../cluster/health/network/address.ts';
import { takenFloatingAddresses, takenMachineAddresses } from '../../cluster/health/network/address-conflicts.ts';
import { unusableKubelets } from '../../cluster/health/network/kubelet-access.ts';
import { unusableServices } from '../../cluster/health/network/service-access.ts';
import { clusterBackups } from '../../cluster/machines/backup-attempts.ts';
import { withRetry } from '../../cluster/machines/job-retries.ts';
import type { Observation } from '../../cluster/observed.ts';
import { FIND_MACHINE, ifProven, signOfLife } from '../../cluster/view/evidence.ts';
import { blockingRewind } from '../../cluster/view/unfinished-rewind.ts';
import { clusterView } from '../../cluster/view/view.ts';
import { findByName } from '../../core/per-object.ts';
import { ifPresent } from '../../core/reading.ts';
import { isOurs } from '../../spec/owners.ts';
import { type ClusterSpec, controlPlanes, etcdMachines, type MachineSpec } from '../../spec/types.ts';
import { blockedWrites, deletedObjects, editedObjects } from '../causes/api-objects.ts';
import { hardwareCauses, hardwareFaults } from '../causes/hardware.ts';
import { knownFaults, lowestLayers } from '../causes/layers.ts';
import { fold, foldInTurn } from '../fold.ts';
import { inactiveComponents } from './leases.ts';
import { lostMembers, memberLog, removedMembers, stuckLearners } from './member-situations.ts';
import { lostQuorum, splitEtcd, unfinishedRecovery, unfinishedRun } from './quorum-situations.ts';
import {
  brokenAddons,
  drift,
  expiredCertificates,
  forbiddenHealthProbes,
  isolatedNodes,
  machinesWithFullDisks,
  noPodNetwork,
  refusedPods,
} from './workload-situations.ts';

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
  return foldInTurn(fold(found, lowestLayers(found)).map(withoutLayerHints), [
    (all) => hardwareCauses(spec, all),
    (all) => blockedWrites(observed, all),
    (all) => deletedObjects(spec, observed, all),
    (all) => editedObjects(spec, observed, all),
  ]);
}

function withoutLayerHints(finding: Finding): Situation {
  const { on: _on, isContained: _contained, isLocal: _local, isEvidence: _evidence, ...situation } = finding;
  return situation;
}

function findSituations(spec: ClusterSpec, observed: Observation, known: readonly Situation[]): readonly Finding[] {
  const { life, leader } = clusterView(spec, observed);
  if (life === 'new' || blockingRewind(observed)) return unfinishedRun(spec, observed);
  const { foreignHosts, ownersDrift } = diagnosisFor(spec);
  const apply = (rules: readonly SituationRule[]) => rules.flatMap((rule) => rule(spec, observed));
  const grave = apply([floatingMachines, unfinishedRecovery, splitEtcd, movedCluster]);
  if (grave.length > 0) return grave.slice(0, 1);
  const causes = [
    ...apply([foreignHosts, takenMachineAddresses, hardwareFaults]),
    ...apply([changedAddresses, expiredCertificates, machinesWithFullDisks]),
    ...known,
  ].map((cause): Finding => ({ ...cause, layer: 'machine' }));
  if (leader === undefined) return withoutLeader(spec, observed, causes);
  const rules = [
    observedDeadVoters,
    takenFloatingAddresses,
    takenPorts,
    brokenServices,
    unresponsiveRuntimes,
    overriddenManifests,
    brokenEtcdPods,
    lostMembers,
    removedMembers,
    stuckLearners,
    noSpace,
    lostPlanes,
    lostOthers,
    nodesUnderPressure,
    forbiddenHealthProbes,
    brokenStaticPods,
    lostCredentials,
    inactiveComponents,
    refusedPods,
    brokenApiPaths,
    brokenOwnersBalancer,
    noPodNetwork,
    ownersDrift,
    drift,
    blockedFailoverPaths,
    faultyStandbys,
    brokenAddons,
    lostFlannelState,
    unreadyNodes,
    failedSandboxes,
    isolatedNodes,
    staleNodes,
    unusableKubelets,
    unusableServices,
    failingAddonChecks,
    failedBackups,
    unfinishedRun,
  ];
  const others = apply(rules);
  return fold([...causes, ...others], knownFaults(causes, others));
}

function withoutLeader(spec: ClusterSpec, observed: Observation, causes: readonly Finding[]): readonly Finding[] {
  if (causes.some(({ id }) => id === 'up-refused') && !isOurs(spec, 'etcd')) return causes;
  const lost = lostQuorum(spec, observed);
  // Starting members does not help if a known cause keeps them down.
  if (lost.some(({ id }) => id !== 'etcd-silent')) return [...lost, ...causes];
  const isOnMember = ({ machine }: Finding) =>
    machine === undefined || etcdMachines(spec).some(({ name }) => name === machine);
  // They do not explain etcd's own conditions, so `diagnose` still reports the lost quorum.
  const stoppingApi = (one: Finding): Finding =>
    isOnMember(one) ? { ...one, explains: [...one.explains, ...explainsAll(NEEDS_API)] } : one;
  if (causes.some(isOnMember)) return causes.map(stoppingApi);
  const below = [takenPorts, brokenServices, unresponsiveRuntimes, overriddenManifests, brokenEtcdPods].flatMap(
    (rule) => rule(spec, observed),
  );
  if (below.some((one) => !one.isContained && isOnMember(one))) return [...below.map(stoppingApi), ...causes];
  const down =
    etcdMachines(spec).find(({ name }) => observed.machines[name]?.facts?.running.includes('etcd') === false) ??
    etcdMachines(spec)[0];
  return [...lost.map((one) => ({ ...one, ...(down && memberLog(observed, down)) })), ...causes, ...below];
}

const noSpace: SituationRule = (spec, observed) => {
  const full = clusterView(spec, observed).alarms.filter(({ alarm }) => alarm === 'NOSPACE');
  if (full.length === 0) return [];
  return [
    {
      id: 'etcd-nospace',
      title: 'etcd has run out of space and refuses writes',
      found: full.map(({ memberId, member }) => `alarm NOSPACE on ${member ?? memberId}`),
      // Leases are renewed by writes.
      explains: [...explainsAll(['etcd-members'], 'NOSPACE'), ...explainsAll(['leases'])],
      kind: 'repair',
      does: 'compacts, defragments one member at a time, disarms the alarm and tests a write',
      command: 'quorate etcd alarms clear',
    },
  ];
};

function replaceIfGone(spec: ClusterSpec, observed: Observation, { name, role }: MachineSpec): NextStep {
  const replace = repairWith(
    `quorate machine replace ${name}`,
    'removes the machine from the cluster and creates a new one with the same name',
  );
  return ifProven(spec, observed, [{ what: 'machine', machine: name }], ifManaged(spec, role, replace), FIND_MACHINE);
}

/** For a machine that this host does not reach, although the cluster does. */
function stillRunning(spec: ClusterSpec, observed: Observation, name: string): Partial<Situation> {
  const sign = observed.machines[name]?.state === 'unreachable' ? signOfLife(spec, observed, name) : undefined;
  return sign === undefined
    ? {}
    : { title: `${name} is unreachable from this host`, found: [`${sign}, so the machine may well be running`] };
}

/** A machine that only this host does not reach explains no failure inside the cluster. */
function explainsDown(spec: ClusterSpec, observed: Observation, name: string): readonly Explanation[] {
  const isAlive = observed.machines[name]?.state === 'unreachable' && signOfLife(spec, observed, name) !== undefined;
  return explainsOn([name], isAlive ? ['machines'] : NEEDS_MACHINE);
}

/** A missing machine of the control plane, while the others serve. */
const lostPlanes: SituationRule = (spec, observed) =>
  unique([...controlPlanes(spec), ...etcdMachines(spec)]).flatMap((machine): readonly Situation[] => {
    const { name, role } = machine;
    const state = observed.machines[name]?.state;
    if (state === 'running' || state === undefined) return [];
    const isNodeKnown = findByName(ifPresent(observed.kube)?.nodes, name) !== undefined;
    const found = [
      `${name} ${state === 'stopped' ? 'is switched off' : state === 'absent' ? 'does not exist' : 'does not answer'}`,
      ...(isNodeKnown ? [`its node is still in Kubernetes`] : []),
    ];
    const start = repairWith(
      `quorate machine start ${name}`,
      `boots the machine; if its disk is lost: quorate machine replace ${name}`,
    );
    return [
      {
        id: 'control-plane-lost',
        layer: 'machine',
        machine: name,
        title: `${role === 'etcd' ? 'the etcd machine' : 'control plane'} ${name} is down; the others are serving`,
        found,
        explains: explainsDown(spec, observed, name),
        ...stillRunning(spec, observed, name),
        ...(state === 'stopped' ? start : replaceIfGone(spec, observed, machine)),
      },
    ];
  });

/** A missing worker or load balancer. */
const lostOthers: SituationRule = (spec, observed) => {
  const serving = unique([...controlPlanes(spec), ...etcdMachines(spec)]);
  return spec.machines
    .filter((machine) => !serving.includes(machine))
    .flatMap((machine): Situation[] => {
      const { name, role } = machine;
      const state = observed.machines[name]?.state;
      if (state === 'running' || state === undefined) return [];
      const about = {
        id: 'machine-down',
        layer: 'machine',
        machine: name,
        title: `${role === 'worker' ? 'worker' : 'load balancer'} ${name} is down`,
        explains: explainsDown(spec, observed, name),
      } as const;
      if (state === 'stopped')
        return [
          {
            ...about,
            found: [`${name} is switched off`],
            kind: 'repair',
            does: 'boots the machine',
            command: `quorate machine start ${name}`,
          },
        ];
      if (state === 'absent')
        return [{ ...about, found: [`${name} does not exist`], ...repairWithUp('recreates the machine') }];
      const silent = { ...about, found: [`${name} does not answer`], ...stillRunning(spec, observed, name) };
      return [{ ...silent, ...replaceIfGone(spec, observed, machine) }];
    });
};

/** The command is for those who do not want to wait for a retry, and for a backup that has none left. */
const failedBackups: SituationRule = (spec, { machines, takenAtMs }) =>
  clusterBackups(spec, machines, takenAtMs).failures.map(({ machine, ...failure }) => ({
    id: 'backups-failing',
    machine,
    title: `the last backup of ${machine} failed`,
    found: [withRetry(failure)],
    explains: explainsOn([machine], ['backups']),
    kind: 'repair',
    does: 'makes a new backup there; fix the cause first if it still holds',
    command: `quorate backup save --machine ${machine}`,
  }));

function unique(machines: readonly MachineSpec[]): readonly MachineSpec[] {
  return [...new Set(machines)];
}
