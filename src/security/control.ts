// Types of security controls. Their list (controls/index.ts) feeds `quorate security check`, its JSON and the reference
// page docs/reference/security.md.
import { type ClusterSpec, etcdMachines, isNode, type MachineSpec } from '../spec/types.ts';
import type { ProgramName, SecurityFacts } from './machine.ts';
import type { SeenObjects } from './objects.ts';

/** Controls are numbered after this benchmark. */
export const BENCHMARK = 'CIS Kubernetes Benchmark 1.12';

/** The result of a control for one machine, or for the whole cluster. */
export interface ControlFinding {
  /** unseen: the evidence could not be read. */
  readonly verdict: 'good' | 'bad' | 'unseen';
  readonly found: string;
  /** Default: the control's fix. */
  readonly fix?: string;
}

interface Described {
  /** kebab-case. Scripts depend on it. */
  readonly id: string;
  /** Its number in the benchmark: 1.2.16. Empty if the benchmark does not have it. */
  readonly cis: string;
  readonly title: string;
  /** you: quorate cannot decide it, because it depends on your workloads and people. */
  readonly owner: 'quorate' | 'you';
  readonly expects: string;
  /** A command, or a line for cluster.yaml. */
  readonly fix: string;
}

/** Selects the machines that a control applies to. */
export type ControlPlace = (machine: MachineSpec, spec: ClusterSpec) => boolean;

export interface MachineControl extends Described {
  readonly on: ControlPlace;
  /** Undefined: the control does not apply to this machine. */
  look(machine: SecurityFacts, spec: ClusterSpec): ControlFinding | undefined;
}

/** All collected facts. Unreachable machines are left out. */
export interface SeenCluster {
  readonly spec: ClusterSpec;
  readonly machines: readonly SecurityFacts[];
  readonly objects: SeenObjects;
}

export interface ClusterControl extends Described {
  /** The control also depends on the configuration file that this flag of this component names. */
  readonly reads?: readonly [program: ProgramName, flag: string];
  look(cluster: SeenCluster): ControlFinding;
}

export type Control = MachineControl | ClusterControl;

export const CONTROL_PLANES: ControlPlace = ({ role }) => role === 'control-plane';
export const ETCD_MACHINES: ControlPlace = ({ name }, spec) =>
  etcdMachines(spec).some((member) => member.name === name);
export const NODES: ControlPlace = (machine) => isNode(machine);
export const PROXIED_NODES: ControlPlace = (machine, { networking }) =>
  isNode(machine) && networking.cilium?.kubeProxyReplacement !== true;

/** The fix for values that quorate itself sets. */
export const UP = 'quorate up';

export function judged(isGood: boolean, found: string, fix?: string): ControlFinding {
  return { verdict: isGood ? 'good' : 'bad', found, ...(isGood || fix === undefined ? {} : { fix }) };
}

export function unseen(found: string): ControlFinding {
  return { verdict: 'unseen', found };
}

/** The first names, and how many more there are. */
export function someOf(names: readonly string[], shown = 3): string {
  const rest = names.length - shown;
  return rest <= 0 ? names.join(', ') : `${names.slice(0, shown).join(', ')} and ${rest} more`;
}
