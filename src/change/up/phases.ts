import { hasLevel, type Level, type Owner, ownerOf, type Part } from '../../spec/owners.ts';
import { denyByDefault } from '../addons/cilium/deny-by-default.ts';
import { meshCertificates } from '../addons/cilium/mesh-certificates.ts';
import { applyAddons, prepareAddons } from '../addons/listed-addons.ts';
import { rebalanceWorkloads } from '../applications/rebalance-workloads.ts';
import { markBackups } from '../backups/backup-owner.ts';
import { checkBackups } from '../backups/check-backups.ts';
import { namingEarlierBackups } from '../backups/earlier-backups.ts';
import { shareMachineFiles } from '../backups/share-files.ts';
import { checkCompanyCas } from '../certificates/company-cas.ts';
import { finishEndpoint, MOVE_BEFORE_ROLL, MOVE_TO_ENDPOINT, serveEndpoint } from '../endpoint/phases.ts';
import { holdWriters } from '../fencing/hold-writers.ts';
import { JOIN_PHASES } from '../kubeadm/join/join.ts';
import { UPGRADE_PHASES } from '../kubeadm/upgrade/upgrade.ts';
import { retireNodeBalancers, updateNodeBalancers } from '../load-balancers/node-balancers.ts';
import type { Phase } from '../plan/step.ts';
import { changePodNetwork } from '../pod-network/change-pod-network.ts';
import { repairPodNetwork } from '../pod-network/repair-pod-network.ts';
import { checkRegistryCredentials } from '../software/registries.ts';
import { removeLeftCopies, stageNewBinaries } from '../software/staging.ts';
import { guardVolumes } from '../volumes/guard-volumes.ts';
import { markMachines, requireManage, shareBackupKey, startTimers } from './adopt-machines.ts';
import { announceChange } from './announce-change.ts';
import { finishChange } from './finish-change.ts';
import { formCluster } from './form-cluster.ts';
import { joinControlPlanes } from './join-control-planes.ts';
import { prepareHost } from './prepare-host.ts';
import { prepareMachines } from './prepare-machines.ts';
import { recordCluster } from './record-cluster.ts';
import { removeMachines } from './remove-machines.ts';
import { removeRewindMarks } from './remove-rewind-marks.ts';
import { repairControlPlane } from './repair-control-plane.ts';
import { awaitRecovery, returnMachines, returnNodes } from './return-nodes.ts';
import { rollControlPlanes } from './roll-control-planes.ts';
import { rollWorkers } from './roll-workers.ts';
import { startControlPlane } from './start-control-plane.ts';
import { startMachines } from './start-machines.ts';
import { startOver } from './start-over.ts';
import { wipeForeign, withoutForeign } from './wipe-foreign.ts';

/** The phases run only in clusters where `owner` owns `part`, and that have `level`. */
function where(part: Part, owner: Owner, level: Level, phases: readonly Phase[]): readonly Phase[] {
  return phases.map((phase) => ({
    ...phase,
    appliesTo: (spec) => ownerOf(spec, part) === owner && hasLevel(spec, level) && (phase.appliesTo?.(spec) ?? true),
  }));
}

const ours = (part: Part, ...phases: readonly Phase[]) => where(part, 'quorate', 'operate', phases);
const besideKubeadm = (...phases: readonly Phase[]) => where('control-plane', 'kubeadm', 'operate', phases);
const throughKubeadm = (...phases: readonly Phase[]) => where('control-plane', 'kubeadm', 'manage', phases);

const repeat = (phase: Phase): Phase => ({ ...phase, isRepeat: true });

/** What quorate adds to a kubeadm cluster: marks, tools and timers. These phases restart nothing. */
export const ADOPTION_PHASES: readonly Phase[] = besideKubeadm(
  markMachines,
  shareBackupKey,
  startTimers,
  shareMachineFiles,
);

/**
 * What brings a cluster in line with cluster.yaml, in order. Machines are added before others are removed, and the
 * control plane changes before workers do.
 */
export const PHASES: readonly Phase[] = [
  ...ours('host', prepareHost, startMachines),
  removeRewindMarks,
  removeLeftCopies,
  ...besideKubeadm(requireManage),
  ...ADOPTION_PHASES,
  ...ours('record', announceChange),
  repairControlPlane,

  // The endpoint
  ...ours('control-plane', serveEndpoint),
  ...throughKubeadm(serveEndpoint, ...MOVE_TO_ENDPOINT),

  // Joins
  guardVolumes,
  returnMachines,
  ...throughKubeadm(...JOIN_PHASES),

  // DNS on several nodes
  ...throughKubeadm(finishEndpoint),

  // Upgrades
  ...throughKubeadm(...UPGRADE_PHASES),

  ...ours('kubelet', startOver),
  ...ours('pki', prepareMachines),
  // Before the rolls, which wait for Ready nodes and evict pods.
  ...ours('pod-network', repairPodNetwork),
  ...ours('kubelet', updateNodeBalancers),
  ...ours('control-plane', namingEarlierBackups(startControlPlane), joinControlPlanes),
  ...ours('kubelet', stageNewBinaries),
  ...ours('control-plane', ...MOVE_BEFORE_ROLL, rollControlPlanes, ...MOVE_TO_ENDPOINT),
  ...ours('pod-network', meshCertificates),
  ...ours('cluster-objects', holdWriters, formCluster),
  // A machine that was out of service may have had no change to make.
  repeat(returnMachines),
  returnNodes,
  ...ours('kubelet', rollWorkers),
  ...ours('host', removeMachines),
  ...ours('pod-network', changePodNetwork, denyByDefault),
  ...ours('kubelet', retireNodeBalancers),
  ...ours('cluster-objects', finishChange),
  // Machines have joined, or have another version of etcd.
  ...ADOPTION_PHASES.map(repeat),
  ...besideKubeadm(recordCluster, markBackups),
  awaitRecovery,
  rebalanceWorkloads,
];

/** What `quorate up` always does. up-plan.ts adds the rest. */
export const UP_PHASES = {
  phases: ours('host', wipeForeign),
  expected: withoutForeign,
  rest: [
    ...ours('pki', checkCompanyCas),
    ...ours('runtime', checkRegistryCredentials),
    ...ours('charts', prepareAddons),
    ...PHASES,
    ...ours('charts', applyAddons),
    checkBackups,
  ],
} as const;
