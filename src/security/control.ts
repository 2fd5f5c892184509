// Types of security controls. Their list (controls/index.ts) feeds `quorate security check`, its JSON and the reference
// page docs/reference/security.md.

import type { CheckState } from '../core/check.ts';
import { abbreviateNames } from '../core/text.ts';
import type { OfPart } from '../spec/owners.ts';
import { type ClusterSpec, etcdMachines, isNode, type MachineSpec } from '../spec/types.ts';
import type { ProgramName, SecurityFacts } from './machine.ts';
import type { ClusterObjects } from './objects.ts';

/** Controls are numbered after this benchmark. */
export const BENCHMARK = 'CIS Kubernetes Benchmark 1.12';

/** The result of a control for one machine, or for the whole cluster. */
export interface ControlFinding {
  readonly state: Exclude<CheckState, 'warning' | 'not-applicable'>;
  readonly found: string;
  /** Default: the control's fix. */
  readonly fix?: string;
  /** For an adopted cluster. Default: the control's. */
  readonly adoptedFix?: string;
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
  /** The fix needs cluster.yaml or `quorate up`, as it does for every control with a `program`. */
  readonly isSetting?: true;
  /** For an adopted cluster. Default: for a setting, where its owner changes it. */
  readonly adoptedFix?: string;
  /** The component whose flags or configuration it checks. */
  readonly program?: ProgramName;
}

/** Selects the machines that a control applies to. */
export type MachineSelector = (machine: MachineSpec, spec: ClusterSpec) => boolean;

export interface MachineControl extends Described, OfPart {
  readonly on: MachineSelector;
  /** Undefined: the control does not apply to this machine. */
  check(machine: SecurityFacts, spec: ClusterSpec): ControlFinding | undefined;
}

/** All collected facts. Unreachable machines are left out. */
export interface ClusterFacts {
  readonly spec: ClusterSpec;
  readonly machines: readonly SecurityFacts[];
  readonly objects: ClusterObjects;
}

export interface ClusterControl extends Described {
  /** The control also depends on the configuration file that this flag of this component names. */
  readonly reads?: readonly [program: ProgramName, flag: string];
  check(cluster: ClusterFacts): ControlFinding;
}

export type Control = MachineControl | ClusterControl;

export const CONTROL_PLANES: MachineSelector = ({ role }) => role === 'control-plane';
export const ETCD_MACHINES: MachineSelector = ({ name }, spec) =>
  etcdMachines(spec).some((member) => member.name === name);
export const NODES: MachineSelector = (machine) => isNode(machine);
export const KUBE_PROXY_NODES: MachineSelector = (machine, { networking }) =>
  isNode(machine) && networking.cilium?.kubeProxyReplacement !== true;

/** The fix for values that quorate itself sets. */
export const FIX_RUN_UP = 'quorate up';

export function toFinding(isCompliant: boolean, found: string, fix?: string): ControlFinding {
  return { state: isCompliant ? 'ok' : 'failed', found, ...(isCompliant || fix === undefined ? {} : { fix }) };
}

export function unknownFinding(found: string): ControlFinding {
  return { state: 'unknown', found };
}

/** A finding has room for three names. */
export function firstNames(names: readonly string[]): string {
  return abbreviateNames(names, 3);
}
