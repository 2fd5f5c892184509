// The versions of runc, containerd and etcd that quorate has installed, beside those that cluster.yaml asks for.
import { componentVersions } from '../../artifacts/components.ts';
import { isOurs } from '../../spec/owners.ts';
import { type ClusterSpec, isNode, type MachineSpec } from '../../spec/types.ts';
import { PINNABLE, type Pinnable } from '../../spec/versions/pinned-versions.ts';
import type { Observation } from '../observed.ts';
import { clusterView, runsEtcd } from './view.ts';

export interface ComponentState {
  readonly name: Pinnable;
  readonly wanted: string;
  /** Machines that could not be read are left out. */
  readonly machines: readonly { readonly name: string; readonly version: string }[];
}

const BINARIES = { runc: '/usr/local/sbin/runc', containerd: '/usr/local/bin/containerd' } as const;

/** Empty for an adopted cluster. Pure. */
export function componentStates(
  spec: ClusterSpec,
  observed: Observation,
  machines: readonly MachineSpec[] = spec.machines,
): readonly ComponentState[] {
  if (!isOurs(spec, 'runtime')) return [];
  const wanted = componentVersions(spec.kubernetesVersion, spec.versions);
  const versionOn = (machine: MachineSpec, name: Pinnable): string | undefined => {
    const { facts, member } = clusterView(spec, observed).machine(machine.name);
    if (name !== 'etcd') return facts?.binaries[BINARIES[name]]?.version;
    return runsEtcd(spec, machine) && member?.status ? `v${member.status.version}` : undefined;
  };
  return PINNABLE.map((name) => ({
    name,
    wanted: wanted[name],
    machines: machines.flatMap((machine) => {
      const version = name === 'etcd' || isNode(machine) ? versionOn(machine, name) : undefined;
      return version === undefined ? [] : { name: machine.name, version };
    }),
  }));
}
