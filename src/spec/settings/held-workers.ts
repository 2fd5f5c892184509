// Between the stages of an upgrade, some workers stay at an older version than cluster.yaml names.
import type { ClusterSpec, MachineSpec } from '../types.ts';
import { isOlder } from '../versions/versions.ts';

/** The version that each one stays at, by name. */
export type HeldWorkers = Readonly<Record<string, string>>;

/** It comes from the cluster record, not from cluster.yaml. */
export interface UpgradeStage {
  readonly held: HeldWorkers;
  /** This run has chosen it, so it replaces the recorded one. */
  readonly isChosen?: true;
}

/** The version of a machine's kubelet and runtime. */
export function versionOn({ kubernetesVersion, stage }: ClusterSpec, machine?: MachineSpec): string {
  const held = machine?.role === 'worker' ? stage?.held[machine.name] : undefined;
  return held !== undefined && isOlder(held, kubernetesVersion) ? held : kubernetesVersion;
}

/** For what depends on the version of one machine. */
export function specOn(spec: ClusterSpec, machine?: MachineSpec): ClusterSpec {
  const kubernetesVersion = versionOn(spec, machine);
  return kubernetesVersion === spec.kubernetesVersion ? spec : { ...spec, kubernetesVersion };
}

/** Those of `machines` that are behind the version of cluster.yaml. Undefined if there are none. */
export function heldWorkersOf(
  spec: ClusterSpec,
  machines: readonly MachineSpec[] = spec.machines,
): HeldWorkers | undefined {
  const held = machines.filter((machine) => versionOn(spec, machine) !== spec.kubernetesVersion);
  return held.length === 0 ? undefined : Object.fromEntries(held.map((one) => [one.name, versionOn(spec, one)]));
}
