// The command that a finding ends with.
import { shellJoin } from '../../core/text.ts';
import type { Remedy } from './remedies.ts';

export interface NextStep {
  /** repair: the command removes the cause. inspect: it only shows more, and a person has to decide. */
  readonly kind: 'repair' | 'inspect';
  readonly command: string;
  /** What the command will do. */
  readonly does: string;
  /** The command runs `quorate up`, so whatever `up` refuses has to be fixed first. */
  readonly needsUp?: true;
  /** Set if the command reboots or repairs a node. */
  readonly remedy?: Extract<Remedy, 'reboot' | 'repair'>;
}

export const repairWith = (command: string, does: string): NextStep => ({ kind: 'repair', command, does });
export const inspectWith = (command: string, does: string): NextStep => ({ kind: 'inspect', command, does });
export const repairWithUp = (does: string): NextStep => ({ ...repairWith('quorate up', does), needsUp: true });

export function onMachine(machine: string, ...argv: readonly string[]): string {
  return shellJoin(['quorate', 'machine', 'exec', machine, '--', ...argv]);
}

/** Runs on one machine after the other. */
export const onMachines = (machines: readonly string[], ...argv: readonly string[]): string =>
  onMachine(machines.join(','), ...argv);

/** The same step for several machines, as one. */
export function allOf(steps: readonly NextStep[]): NextStep | undefined {
  const commands = new Set(steps.map(({ command }) => command));
  return steps[0] && { ...steps[0], command: [...commands].join(' && ') };
}

export const STEP_LABELS: Readonly<Record<NextStep['kind'], string>> = {
  repair: 'to repair it',
  inspect: 'to inspect it',
};
