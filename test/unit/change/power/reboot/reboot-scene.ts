// What the tests of reboots and repairs set and read on a simulated cluster.
import { holdNode, releaseNode } from '../../../../../src/change/power/reboot/repair-node.ts';
import { silentContext } from '../../../../../src/core/context.ts';
import type { Machine } from '../../../../../src/machines/machine.ts';
import type { SimulatedCluster } from '../../../../helpers/simulated-cluster/cluster.ts';

const RECORD = 'quorate-reboot';

/** Undefined if no run is unfinished. */
export const progressOf = ({ api }: SimulatedCluster): object | undefined => api.maps[RECORD];

/** `data`: the entry of each machine, as an interrupted run has left it. */
export function setProgress({ objects }: SimulatedCluster, data: Readonly<Record<string, string>>): void {
  objects.add({ apiVersion: 'v1', kind: 'ConfigMap', metadata: { namespace: 'kube-system', name: RECORD }, data });
}

/** The changes, without those of the record. */
export const changesOf = ({ api }: SimulatedCluster): string[] => api.log.filter((line) => !line.endsWith(RECORD));

/** True while a repair has disabled the kubelet. */
export const isHeld = (cluster: SimulatedCluster, name: string): boolean => !cluster.host(name).unit('kubelet').enabled;

export const hold = (cluster: SimulatedCluster, name: string): Promise<void> =>
  holdNode(silentContext(), machineOf(cluster, name));

export const startKubelet = (cluster: SimulatedCluster, name: string): Promise<void> =>
  releaseNode(silentContext(), machineOf(cluster, name), 'postponed');

function machineOf(cluster: SimulatedCluster, name: string): Machine {
  return cluster.driver.machine(cluster.spec, cluster.host(name).spec);
}
