import type { Observed } from '../../cluster/observed.ts';
import { clusterView } from '../../cluster/view/view.ts';
import { textFile } from '../../node/file.ts';
import { hardwareProbe } from '../../node/host/hardware-probe.ts';
import { FORMED_PATH } from '../../node/paths.ts';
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
