// How controls read the flags and configuration of running programs.
import type { ClusterSpec } from '../../spec/types.ts';
import {
  CONTROL_PLANES,
  type ControlFinding,
  ETCD_MACHINES,
  FIX_RUN_UP,
  KUBE_PROXY_NODES,
  type MachineControl,
  type MachineSelector,
  NODES,
  toFinding,
  unknownFinding,
} from '../control.ts';
import type { Program, ProgramName, SecurityFacts } from '../machine.ts';

/** Machines that have to run a program. */
export const PROGRAM_MACHINES: Readonly<Record<ProgramName, MachineSelector>> = {
  etcd: ETCD_MACHINES,
  'kube-apiserver': CONTROL_PLANES,
  'kube-controller-manager': CONTROL_PLANES,
  'kube-scheduler': CONTROL_PLANES,
  kubelet: NODES,
  'kube-proxy': KUBE_PROXY_NODES,
};

export type ControlHeader = readonly [cis: string, id: string, title: string];

interface ProgramDefinition {
  readonly expects: string;
  /** Default: quorate. */
  readonly owner?: 'you';
  readonly fix?: string;
  readonly adoptedFix?: string;
  /** The flag that names a configuration file which `check` reads. */
  readonly reads?: string;
  readonly check: (program: Program, machine: SecurityFacts, spec: ClusterSpec) => ControlFinding;
}

/** A control that inspects one component. */
export function programControl(
  [cis, id, title]: ControlHeader,
  name: ProgramName,
  { expects, owner, fix = FIX_RUN_UP, adoptedFix, reads, check }: ProgramDefinition,
): MachineControl {
  return {
    id,
    cis,
    title,
    owner: owner ?? 'quorate',
    expects,
    fix,
    adoptedFix,
    program: name,
    on: PROGRAM_MACHINES[name],
    check: (machine, spec) => {
      const program = machine.programs[name];
      if (program === undefined) return unknownFinding(`${name} is not running`);
      return (reads === undefined ? undefined : unreadableFileFinding(program, reads)) ?? check(program, machine, spec);
    },
  };
}

/** A finding if the component's file was deleted, emptied or damaged after the component started. */
export function unreadableFileFinding(program: Program, flag: string): ControlFinding | undefined {
  const path = flagValue(program, flag);
  return path && program.files[flag] === undefined ? unknownFinding(`${path} cannot be read`) : undefined;
}

/** If a flag is repeated, the last value wins. */
export function flagValue({ flags }: Program, flag: string): string | undefined {
  return flags[flag]?.at(-1);
}

/** The values of a repeated list flag are concatenated. */
export function flagList({ flags }: Program, flag: string): readonly string[] {
  return (flags[flag] ?? []).flatMap((value) => value.split(',')).filter((word) => word !== '');
}

export function formatFlag(program: Program, flag: string): string {
  const values = program.flags[flag];
  return values === undefined ? `--${flag} is not set` : `--${flag}=${values.join(',')}`;
}

const SETTINGS = {
  etcd: 'etcd',
  'kube-apiserver': 'apiServer',
  'kube-controller-manager': 'controllerManager',
  'kube-scheduler': 'scheduler',
} as const;

type FlaggedProgram = keyof typeof SETTINGS;

/** The fix for a value from cluster.yaml: `quorate up` alone would write the same value again. */
export function removeSettingFix(name: string, place: string): string {
  return `remove ${name} from ${place} in cluster.yaml, then run: ${FIX_RUN_UP}`;
}

/** Undefined if cluster.yaml does not set the flag. */
function fixOf(spec: ClusterSpec, name: FlaggedProgram, flag: string): string | undefined {
  if (flag === 'feature-gates' && spec.featureGates !== undefined)
    return removeSettingFix('the gate', 'spec.featureGates');
  const { extraArgs } = spec[SETTINGS[name]] ?? {};
  return extraArgs?.[flag] === undefined ? undefined : removeSettingFix(flag, `spec.${SETTINGS[name]}.extraArgs`);
}

/** A finding if a file that is read only at startup has changed since: the component still uses the old content. */
export function pendingRestartFinding({ files }: Program, flag: string, fix: string): ControlFinding | undefined {
  return files[flag]?.isStale
    ? toFinding(false, 'the configuration file changed after the component started', fix)
    : undefined;
}

interface FlagDefinition {
  readonly expects: string;
  readonly owner?: 'you';
  readonly fix?: string;
  /** The flags that the control checks. On failure, the fix names the first one that cluster.yaml sets. */
  readonly flags: readonly string[];
  readonly isCompliant: (program: Program) => boolean;
}

/** A control of flags that `extraArgs` can change. */
export function flagControl(head: ControlHeader, name: FlaggedProgram, definition: FlagDefinition): MachineControl {
  const { flags, isCompliant, ...described } = definition;
  return programControl(head, name, {
    ...described,
    check: (program, _machine, spec) => {
      const found = flags.map((flag) => formatFlag(program, flag)).join(', ');
      const fixes = flags.flatMap((flag) => fixOf(spec, name, flag) ?? []);
      // The control's own fix takes precedence.
      return toFinding(isCompliant(program), found, definition.fix === undefined ? fixes[0] : undefined);
    },
  });
}

/** `--flag=value`, for flags whose upstream default fails the control. */
export function flagEqualsControl(
  head: ControlHeader,
  name: FlaggedProgram,
  flag: string,
  value: string,
  fix?: string,
): MachineControl {
  return flagControl(head, name, {
    flags: [flag],
    fix,
    expects: `--${flag}=${value}`,
    isCompliant: (program) => flagValue(program, flag) === value,
  });
}

/** Every flag has a value. */
export function flagsSetControl(
  head: ControlHeader,
  name: FlaggedProgram,
  ...flags: readonly string[]
): MachineControl {
  return flagControl(head, name, {
    flags,
    expects: flags.map((flag) => `--${flag}`).join(' and '),
    isCompliant: (program) => flags.every((flag) => (flagValue(program, flag) ?? '') !== ''),
  });
}

/** For flags whose upstream default is safe. */
export function flagNotEqualControl(
  head: ControlHeader,
  name: FlaggedProgram,
  flag: string,
  value: string,
): MachineControl {
  return flagControl(head, name, {
    flags: [flag],
    expects: `not --${flag}=${value}`,
    isCompliant: (program) => flagValue(program, flag) !== value,
  });
}

export function flagMinimumControl(
  head: ControlHeader,
  name: FlaggedProgram,
  flag: string,
  least: number,
): MachineControl {
  return flagControl(head, name, {
    flags: [flag],
    expects: `--${flag}=${least} or more`,
    isCompliant: (program) => Number(flagValue(program, flag) ?? 0) >= least,
  });
}

/** A feature gate that is on by default. */
export function featureGateControl(head: ControlHeader, name: FlaggedProgram, gate: string): MachineControl {
  return flagControl(head, name, {
    flags: ['feature-gates'],
    expects: `not --feature-gates=${gate}=false`,
    isCompliant: (program) => !flagList(program, 'feature-gates').includes(`${gate}=false`),
  });
}

/** The value at a dotted path, such as authentication.anonymous.enabled. */
export function fieldOf(content: unknown, path: string): unknown {
  return path
    .split('.')
    .reduce<unknown>((at, key) => (at as Readonly<Record<string, unknown>> | undefined | null)?.[key], content);
}

/** Suites with forward secrecy and authenticated encryption, in Go's names. */
const STRONG =
  /^TLS_(AES_\d+_GCM_SHA\d+|CHACHA20_POLY1305_SHA256|ECDHE_(RSA|ECDSA)_WITH_(AES_\d+_GCM_SHA\d+|CHACHA20_POLY1305(_SHA256)?))$/;

/** TLS 1.3 has strong suites only, and Go offers no choice among them. */
export function areStrongCipherSuites(suites: readonly string[], leastVersion: unknown): boolean {
  return leastVersion === 'VersionTLS13' || (suites.length > 0 && suites.every((suite) => STRONG.test(suite)));
}

export const STRONG_CIPHER_SUITES = 'only suites with ECDHE and AES-GCM or ChaCha20, or TLS 1.3';
