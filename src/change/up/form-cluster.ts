import type { Observed } from '../../cluster/observed.ts';
import { clusterView } from '../../cluster/view/view.ts';
import { dns } from '../../node/addons/catalogue.ts';
import { filesOf } from '../../node/component.ts';
import { textFile } from '../../node/file.ts';
import { hardwareProbe } from '../../node/host/hardware-probe.ts';
import { backup } from '../../node/jobs/backup.ts';
import { CLUSTER_FILE_PATH, FORMED_PATH } from '../../node/paths.ts';
import { type ClusterSpec, etcdMachines, isNode, type MachineSpec } from '../../spec/types.ts';
import { objectSteps, refuseForeignAddons } from '../addons/cluster-objects.ts';
import { afterDns, dnsWaitOf } from '../addons/dns-first.ts';
import { rootCaSteps } from '../addons/root-ca.ts';
import { backupKeySteps } from '../backups/backup-key.ts';
import { backupOwnerSteps } from '../backups/backup-owner.ts';
import { credentialSteps } from '../backups/bucket-credentials.ts';
import { servingCertificateSteps } from '../certificates/serving-certificates.ts';
import { managedFilesStep } from '../files/managed-files.ts';
import { componentSteps, type FileGroupInput, fileGroupInput } from '../files/node-groups.ts';
import { labelAndTaintSteps } from '../lifecycle/settle-node.ts';
import { takesChanges } from '../own/change.ts';
import { controllerSteps } from '../own/controllers.ts';
import { joinWorkerSteps } from '../own/join-worker.ts';
import { type Phase, SERIAL_LANE, type Step } from '../plan/step.ts';
import { recordSteps } from '../records/cluster-record.ts';
import { exporterSteps } from '../software/exporter.ts';
import { metricsSocketSteps } from '../software/metrics-sockets.ts';
import { closeDirectorySteps } from '../volumes/close-directories.ts';
import { needsRollingUpdate } from './roll-control-planes.ts';

/** Applies the objects of the cluster while workers join and nodes get their labels, each in its own lane. */
export const formCluster: Phase = {
  id: 'form-cluster',
  title: 'Form the cluster',
  needs: 'api',
  precheck: refuseForeignAddons,
  plan: (spec, observed) => {
    const dnsWait = dnsWaitOf(spec, observed);
    const objects = objectSteps(spec, observed, dnsWait);
    const inputs = spec.machines.flatMap((machine) => fileGroupInput(spec, observed, machine) ?? []);
    return [
      ...inputs.flatMap(controllerSteps),
      ...spec.machines.flatMap((machine) => closeDirectorySteps(observed, machine)),
      ...objects.first,
      ...inputs.flatMap(clusterFileSteps),
      ...rootCaSteps(spec, observed),
      ...spec.machines
        .filter(isNode)
        .flatMap((machine) => [...joinWorkerSteps(spec, observed, machine), ...labelAndTaintSteps(observed, machine)]),
      ...afterDns(dnsWait, servingCertificateSteps(spec, observed)),
      ...objects.afterCertificates,
      // Before the record, which the first backup waits for.
      ...backupOwnerSteps(spec, observed),
      ...(observed.kube?.record === undefined ? recordSteps(spec, observed, undefined) : []),
      ...etcdMachines(spec).flatMap((machine) => formedSteps(spec, observed, machine)),
      ...afterDns(dnsWait, inputs.flatMap(probeAndMetricsSteps)),
      ...backupKeySteps(spec, observed),
      ...credentialSteps(spec, observed),
    ];
  },
};

/** For the control planes that need no other change. It follows CoreDNS, so that no backup gets a rejected text. */
function clusterFileSteps(input: FileGroupInput): readonly Step[] {
  const files = filesOf(backup, input).filter(({ path }) => path === CLUSTER_FILE_PATH);
  if (files.length === 0 || !takesChanges(input) || needsRollingUpdate(input)) return [];
  const group = { id: 'cluster-file', what: 'the copy of cluster.yaml for backups', files, units: [] };
  return managedFilesStep(input.machine, input.facts, group, dns.step.lane);
}

function probeAndMetricsSteps(input: FileGroupInput): Step[] {
  return [
    ...componentSteps(input, [hardwareProbe]),
    ...exporterSteps(input),
    ...(needsRollingUpdate(input) ? [] : metricsSocketSteps(input)),
  ];
}

/**
 * Marks machines as formed, so that an empty etcd disk later counts as data loss. Runs after the cluster record is
 * written, which proves that etcd serves.
 */
function formedSteps(spec: ClusterSpec, observed: Observed, machine: MachineSpec): Step[] {
  const facts = clusterView(spec, observed).machine(machine.name).planningFacts;
  if (facts === undefined) return [];
  return managedFilesStep(machine, facts, {
    id: 'formed',
    what: 'the marker that the cluster has formed',
    files: [textFile(FORMED_PATH, 'Written by quorate once the cluster was whole.\n')],
    units: [],
  }).map((step) => ({ ...step, lane: SERIAL_LANE }));
}
