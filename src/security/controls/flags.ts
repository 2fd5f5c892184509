// How controls read the flags and configuration of running programs.
import type { ClusterSpec } from '../../spec/types.ts';
import {
  CONTROL_PLANES,
  type ControlFinding,
  type ControlPlace,
  ETCD_MACHINES,
  judged,
  type MachineControl,
  NODES,
  PROXIED_NODES,
  UP,
  unseen,
} from '../control.ts';
import type { Program, ProgramName, SecurityFacts } from '../machine.ts';

/** Machines that have to run a program. */
export const PLACES: Readonly<Record<ProgramName, ControlPlace>> = {
  etcd: ETCD_MACHINES,
  'kube-apiserver': CONTROL_PLANES,
  'kube-controller-manager': CONTROL_PLANES,
  'kube-scheduler': CONTROL_PLANES,
  kubelet: NODES,
  'kube-proxy': PROXIED_NODES,
};

export type Head = readonly [cis: string, id: string, title: string];

interface ProgramQuestion {
  readonly expects: string;
  /** Default: quorate. */
  readonly owner?: 'you';
  readonly fix?: string;
  /** The flag that names a configuration file which `look` reads. */
  readonly reads?: string;
  readonly look: (program: Program, machine: SecurityFacts, spec: ClusterSpec) => ControlFinding;
}

/** A control that inspects one component. */
export function programControl(
  [cis, id, title]: Head,
  name: ProgramName,
  { expects, owner, fix = UP, reads, look }: ProgramQuestion,
): MachineControl {
  return {
    id,
    cis,
    title,
    owner: owner ?? 'quorate',
    expects,
    fix,
    on: PLACES[name],
    look: (machine, spec) => {
      const program = machine.programs[name];
      if (program === undefined) return unseen(`${name} is not running`);
      return (reads === undefined ? undefined : unreadable(program, reads)) ?? look(program, machine, spec);
    },
  };
}

/** A finding if the component's file was deleted, emptied or damaged after the component started. */
export function unreadable(program: Program, flag: string): ControlFinding | undefined {
  const path = flagValue(program, flag);
  return path && program.files[flag] === undefined ? unseen(`${path} cannot be read`) : undefined;
}

/** If a flag is repeated, the last value wins. */
export function flagValue({ flags }: Program, flag: string): string | undefined {
  return flags[flag]?.at(-1);
}

/** The values of a repeated list flag are concatenated. */
export function listOf({ flags }: Program, flag: string): readonly string[] {
  return (flags[flag] ?? []).flatMap((value) => value.split(',')).filter((word) => word !== '');
}

export function shownFlag(program: Program, flag: string): string {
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
export function withoutSetting(name: string, place: string): string {
  return `remove ${name} from ${place} in cluster.yaml, then run: ${UP}`;
}

/** Undefined if cluster.yaml does not set the flag. */
function fixOf(spec: ClusterSpec, name: FlaggedProgram, flag: string): string | undefined {
  if (flag === 'feature-gates' && spec.featureGates !== undefined)
    return withoutSetting('the gate', 'spec.featureGates');
  const { extraArgs } = spec[SETTINGS[name]] ?? {};
  return extraArgs?.[flag] === undefined ? undefined : withoutSetting(flag, `spec.${SETTINGS[name]}.extraArgs`);
}

/** A finding if a file that is read only at startup has changed since: the component still uses the old content. */
export function unread({ files }: Program, flag: string, fix: string): ControlFinding | undefined {
  return files[flag]?.isStale
    ? judged(false, 'the configuration file changed after the component started', fix)
    : undefined;
}

interface FlagQuestion {
  readonly expects: string;
  readonly owner?: 'you';
  readonly fix?: string;
  /** The flags that the control checks. On failure, the fix names the first one that cluster.yaml sets. */
  readonly flags: readonly string[];
  readonly isGood: (program: Program) => boolean;
}

/** A control of flags that `extraArgs` can change. */
export function flagControl(head: Head, name: FlaggedProgram, question: FlagQuestion): MachineControl {
  const { flags, isGood, ...described } = question;
  return programControl(head, name, {
    ...described,
    look: (program, _machine, spec) => {
      const found = flags.map((flag) => shownFlag(program, flag)).join(', ');
      const fixes = flags.flatMap((flag) => fixOf(spec, name, flag) ?? []);
      // The control's own fix takes precedence.
      return judged(isGood(program), found, question.fix === undefined ? fixes[0] : undefined);
    },
  });
}

/** `--flag=value`, for flags whose upstream default fails the control. */
export function isSetTo(head: Head, name: FlaggedProgram, flag: string, value: string, fix?: string): MachineControl {
  return flagControl(head, name, {
    flags: [flag],
    fix,
    expects: `--${flag}=${value}`,
    isGood: (program) => flagValue(program, flag) === value,
  });
}

/** Every flag has a value. */
export function areSet(head: Head, name: FlaggedProgram, ...flags: readonly string[]): MachineControl {
  return flagControl(head, name, {
    flags,
    expects: flags.map((flag) => `--${flag}`).join(' and '),
    isGood: (program) => flags.every((flag) => (flagValue(program, flag) ?? '') !== ''),
  });
}

/** For flags whose upstream default is safe. */
export function isNotSetTo(head: Head, name: FlaggedProgram, flag: string, value: string): MachineControl {
  return flagControl(head, name, {
    flags: [flag],
    expects: `not --${flag}=${value}`,
    isGood: (program) => flagValue(program, flag) !== value,
  });
}

export function isAtLeast(head: Head, name: FlaggedProgram, flag: string, least: number): MachineControl {
  return flagControl(head, name, {
    flags: [flag],
    expects: `--${flag}=${least} or more`,
    isGood: (program) => Number(flagValue(program, flag) ?? 0) >= least,
  });
}

/** A feature gate that is on by default. */
export function featureGateControl(head: Head, name: FlaggedProgram, gate: string): MachineControl {
  return flagControl(head, name, {
    flags: ['feature-gates'],
    expects: `not --feature-gates=${gate}=false`,
    isGood: (program) => !listOf(program, 'feature-gates').includes(`${gate}=false`),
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
export function areStrong(suites: readonly string[], leastVersion: unknown): boolean {
  return leastVersion === 'VersionTLS13' || (suites.length > 0 && suites.every((suite) => STRONG.test(suite)));
}

export const STRONG_SUITES = 'only suites with ECDHE and AES-GCM or ChaCha20, or TLS 1.3';
