// spec.hostSysctls beside the kernel settings of the cluster.
import { hostSysctlsOn, isNamespaced } from '../../spec/settings/host-settings.ts';
import type { ClusterSpec, MachineSpec } from '../../spec/types.ts';
import type { MachineFacts } from '../facts/facts.ts';
import type { HostFacts } from '../facts/host-facts.ts';
import { reservedSysctls, sysctlFloors } from './kernel-settings.ts';

/** Leaves out the keys that the cluster sets anyway: removing them from cluster.yaml must not undo them. */
export function listedSysctls(spec: ClusterSpec, machine: MachineSpec): readonly (readonly [string, string])[] {
  return [...hostSysctlsOn(spec, machine)].filter(([key]) => !reservedSysctls(spec, machine).has(key));
}

/** An interface such as cni0 comes only with a node's first pod. Until then, its keys have nothing to apply to. */
export function hasDrifted({ sysctls }: HostFacts, key: string, value: string): boolean {
  return key in sysctls ? sysctls[key] !== value : !/^net\.ipv[46]\.(conf|neigh)\./.test(key);
}

/** A sentence for each listed value that the cluster would overwrite, or that would change another machine. */
export function sysctlConflicts(spec: ClusterSpec, machine: MachineSpec, facts: MachineFacts): readonly string[] {
  return [...hostSysctlsOn(spec, machine)].flatMap(([key, value]) => {
    const reserved = reservedSysctls(spec, machine).get(key);
    if (reserved !== undefined) return reserved.value === value ? [] : `${key} = ${value}: ${reserved.why}`;
    const floor = sysctlFloors(machine, facts.cpus)[key];
    if (floor !== undefined && Number(value) < floor) return `${key} = ${value}: the cluster needs at least ${floor}`;
    const isShared = facts.host?.isContainer && !isNamespaced(key);
    return isShared ? `${key} is not namespaced, and the machine is a container` : [];
  });
}
