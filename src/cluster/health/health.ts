// Every check that needs nothing but an observation. A new check is a file beside its subject, and a line here.

import type { ClusterSpec } from '../../spec/types.ts';
import { listedAddonsRun } from '../addons/charts/condition.ts';
import { meshNotes } from '../cilium/mesh/notes.ts';
import { type Check, type Condition, runChecks } from '../findings/condition.ts';
import { CONDITION_IDS } from '../findings/needs.ts';
import { notesDuringRun } from '../findings/run-notes.ts';
import { bySeverity, type Note, notesIn } from '../findings/views.ts';
import type { Observation } from '../observed.ts';
import { openVolumeNotes } from '../volumes/open-directories.ts';
import { ADDON_CONDITIONS } from './addon-checks.ts';
import { dnsSpread, monitoringRunning, workloadsReady } from './addons.ts';
import { certificatesValid } from './certificates.ts';
import { podsAdmitted } from './control-plane/admission.ts';
import { apiServersReady } from './control-plane/api-servers.ts';
import { apiServicesAvailable } from './control-plane/api-services.ts';
import { leasesHeld } from './control-plane/leases.ts';
import { controlPlanePods } from './control-plane/pods.ts';
import { nodesCurrent } from './current.ts';
import { diagnosisFor } from './diagnosis.ts';
import { nodesAsDeclared, rulesLoaded } from './drift.ts';
import { backendsUp, endpointAnswers, oneVipHolder } from './endpoint/endpoint.ts';
import { failoverWorks } from './endpoint/failover.ts';
import { endpointRecordsMatch, nodeBalancersWork } from './endpoint/node-balancers.ts';
import { floatingMachines, ownersBalancerRuns } from './endpoint/owners-endpoint.ts';
import { etcdMembers } from './etcd/members.ts';
import { etcdLeader, etcdQuorum, noSplitBrain } from './etcd/quorum.ts';
import { disksTakeWrites, slowDisks } from './hardware/disks.ts';
import { faultyLinks } from './hardware/links.ts';
import { lostCredentials } from './layers/credentials.ts';
import { nodesReady, nodesUnderPressure } from './layers/kubelet.ts';
import { podsStart } from './layers/pod-network.ts';
import { unitsRun } from './layers/services.ts';
import { manifestsInEffect } from './layers/static-pods.ts';
import { takenPorts } from './layers/taken-ports.ts';
import { backupsRecent } from './machines/backups.ts';
import { clocksAgree } from './machines/clocks.ts';
import { diskSpaceAvailable } from './machines/disks.ts';
import { shutdownNotes } from './machines/graceful-shutdown.ts';
import { jobNotes } from './machines/jobs.ts';
import { maintenanceNotes } from './machines/maintenance.ts';
import { bootNotes } from './machines/next-boot.ts';
import { machinesAnswer } from './machines/reachable.ts';
import { versionsAsRecorded } from './machines/versions.ts';
import { addressesKept } from './network/address.ts';
import { addressesUnique } from './network/address-conflicts.ts';
import { serviceRetryNotes } from './network/chained-plugins.ts';
import { kubeletsUsable } from './network/kubelet-access.ts';
import { podsReachable } from './network/paths.ts';
import { policiesEnforced } from './network/policies.ts';
import { servicesUsable } from './network/service-access.ts';
import { objectsPresent } from './objects.ts';
import { operationsFinished } from './unfinished/check.ts';

/** Independent faults are printed in this order. Of two faults in one layer of a machine, the earlier is the cause. */
export const CHECKS: readonly (Check | Condition)[] = [
  operationsFinished,
  { find: floatingMachines },
  etcdQuorum,
  noSplitBrain,
  addressesUnique,
  disksTakeWrites,
  { find: faultyLinks },
  { find: slowDisks },
  addressesKept,
  certificatesValid,
  diskSpaceAvailable,
  clocksAgree,
  { find: takenPorts },
  unitsRun,
  manifestsInEffect,
  etcdMembers,
  etcdLeader,
  machinesAnswer,
  { find: nodesUnderPressure },
  apiServersReady,
  controlPlanePods,
  { find: lostCredentials },
  leasesHeld,
  podsAdmitted,
  oneVipHolder,
  backendsUp,
  endpointAnswers,
  nodeBalancersWork,
  endpointRecordsMatch,
  ownersBalancerRuns,
  rulesLoaded,
  objectsPresent,
  nodesAsDeclared,
  failoverWorks,
  workloadsReady,
  monitoringRunning,
  dnsSpread,
  podsStart,
  nodesReady,
  podsReachable,
  nodesCurrent,
  kubeletsUsable,
  servicesUsable,
  ...ADDON_CONDITIONS,
  listedAddonsRun,
  backupsRecent,
  { find: (spec, observed) => diagnosisFor(spec).healthNotes(spec, observed) },
  versionsAsRecorded,
  { find: maintenanceNotes },
  apiServicesAvailable,
  { find: bootNotes },
  { find: shutdownNotes },
  policiesEnforced,
  { find: (_spec, observed) => openVolumeNotes(observed) },
  { find: meshNotes },
  { find: serviceRetryNotes },
  { find: (_spec, observed) => jobNotes(observed) },
];

/** Lowest layer first. The first failure usually causes the later ones. */
export const HEALTH_CONDITIONS: readonly Condition[] = CONDITION_IDS.flatMap((id) =>
  CHECKS.filter((check): check is Condition => 'id' in check && check.id === id),
);

/** Without conditions about the past, such as a failed backup, which say nothing about the cluster now. */
export const CURRENT_STATE_CONDITIONS: readonly Condition[] = HEALTH_CONDITIONS.filter(
  ({ isAboutPast }) => !isAboutPast,
);

/** For a command that shows an observation before it is judged. */
export function healthNotes(spec: ClusterSpec, observed: Observation): readonly Note[] {
  return bySeverity(notesIn(notesDuringRun(observed, runChecks(CHECKS, spec, observed))));
}
