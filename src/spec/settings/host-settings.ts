// spec.hostFiles, spec.hostSysctls and spec.hostModules, and which of their entries a machine gets.
import type { SpecField, SpecFields } from '../schema.ts';
import type { MachineSpec } from '../types.ts';

/** It has one of `content`, `source` and `contentOmitted`. */
export type HostFile = SpecField<'hostFiles'>[number];
/** A machine must match every field that is set. */
export type MachineSelector = Pick<HostFile, 'roles' | 'machines' | 'nodeSelector'>;

export type HostSettings = Pick<SpecFields, (typeof HOST_SETTING_FIELDS)[number]>;

export const HOST_SETTING_FIELDS = ['hostFiles', 'hostSysctls', 'hostModules'] as const;

export type SelectableMachine = Pick<MachineSpec, 'name' | 'role' | 'zone' | 'labels'>;

export function selects({ roles, machines, nodeSelector }: MachineSelector, machine: SelectableMachine): boolean {
  const labels: Record<string, string | undefined> = { 'topology.kubernetes.io/zone': machine.zone, ...machine.labels };
  return (
    (roles?.includes(machine.role) ?? true) &&
    (machines?.includes(machine.name) ?? true) &&
    Object.entries(nodeSelector ?? {}).every(([key, value]) => labels[key] === value)
  );
}

/** Leaves out empty lists. */
export function hostSettings({ hostFiles, hostSysctls, hostModules }: HostSettings): HostSettings {
  return {
    hostFiles: hostFiles?.length ? hostFiles : undefined,
    hostSysctls: hostSysctls?.length ? hostSysctls : undefined,
    hostModules: hostModules?.length ? hostModules : undefined,
  };
}

/** For copies of cluster.yaml. A digest would give away a short secret. */
export function withoutContent({ content, contentOmitted, ...entry }: HostFile): HostFile {
  return content !== undefined || contentOmitted ? { ...entry, contentOmitted: true } : entry;
}

/** The last entry for a path wins. */
export function hostFilesOn({ hostFiles = [] }: HostSettings, machine: MachineSpec): readonly HostFile[] {
  const own = hostFiles.filter((entry) => selects(entry, machine));
  return [...new Map(own.map((entry) => [entry.path, entry])).values()];
}

/** The last entry for a key wins. */
export function hostSysctlsOn({ hostSysctls = [] }: HostSettings, machine: MachineSpec): ReadonlyMap<string, string> {
  const own = hostSysctls.filter((entry) => selects(entry, machine)).flatMap(({ values }) => Object.entries(values));
  return new Map(own.map(([key, value]) => [key, sysctlValue(value)]));
}

/** The kernel spells a dash in a module's name as an underscore. */
export function hostModulesOn({ hostModules = [] }: HostSettings, machine: MachineSpec): readonly string[] {
  const names = hostModules.filter((entry) => selects(entry, machine)).flatMap((entry) => entry.names);
  return [...new Set(names.map((name) => name.replaceAll('-', '_')))];
}

/** The kernel separates the numbers of one value with tabs. */
export function sysctlValue(value: string | number): string {
  return String(value).trim().replace(/\s+/g, ' ');
}

const NAMESPACED = /^(net\.|fs\.mqueue\.|kernel\.(shm|msg|sem))/;
/** A container can see these, but they apply to the whole kernel. */
const GLOBAL_IN_NET =
  /^net\.(netfilter\.nf_(conntrack_(max|buckets|expect_max)|hooks_lwtunnel)|core\.[rw]mem_\w+|ipv4\.tcp_allowed_\w+)$/;

/** True if a container can set it without changing its host. Other global keys below `net` are absent there. */
export function isNamespaced(key: string): boolean {
  return NAMESPACED.test(key) && !GLOBAL_IN_NET.test(key);
}
