// A fault: how to inject it, how to heal it, and its title.

import type { Toolbox } from '../../change/plan/toolbox.ts';
import type { Context } from '../../core/context.ts';
import type { Fleet } from '../../machines/fleet.ts';
import type { MachineSpec } from '../../spec/types.ts';

export type FaultOptions = Readonly<Record<string, string | number>>;

export interface ActiveFault {
  /** Unique on the cluster. Letters, digits and dashes. */
  readonly id: string;
  readonly targets: readonly MachineSpec[];
  readonly options: FaultOptions;
  /** The machine heals itself this long after the preparation if quorate does not heal it. */
  readonly watchdogSeconds: number;
}

/** Healing is idempotent and needs only the ActiveFault, so any process can heal a fault from the journal. */
export interface Fault {
  readonly name: string;
  /** `kube-apiserver of cp2 gets SIGKILL`. May depend on the driver. */
  title(targets: readonly string[], options: FaultOptions, fleet: Pick<Fleet, 'provider'>): string;
  /** Why the fault cannot be injected on these machines; undefined if it can. */
  whyNot?(
    ctx: Context,
    tools: Toolbox,
    targets: readonly MachineSpec[],
    options: FaultOptions,
  ): Promise<string | undefined>;
  /** Slow but harmless setup, so that the injection itself is quick. */
  prepare?(ctx: Context, tools: Toolbox, fault: ActiveFault): Promise<void>;
  /** The preparation restarts something, so the cluster has to recover before the drill goes on. */
  readonly isPreparationFelt?: boolean;
  /** Returns when the fault is in effect. */
  inject(ctx: Context, tools: Toolbox, fault: ActiveFault): Promise<void>;
  /** Returns when the fault is gone. The cluster may still have to recover. */
  heal(ctx: Context, tools: Toolbox, fault: ActiveFault): Promise<void>;
}

/** Runs on all targets in parallel. Waits for all of them, then throws the first failure. */
export async function forEachTarget(
  { targets }: ActiveFault,
  work: (machine: MachineSpec) => Promise<void>,
): Promise<void> {
  const ended = await Promise.allSettled(targets.map(work));
  for (const result of ended) if (result.status === 'rejected') throw result.reason;
}

/** Throws if the scenario does not set the option. */
export function textOption(options: FaultOptions, name: string): string {
  const value = options[name];
  if (typeof value !== 'string') throw new TypeError(`the fault needs the option ${name}`);
  return value;
}

export function numberOption(options: FaultOptions, name: string, otherwise: number): number {
  const value = options[name];
  return typeof value === 'number' ? value : otherwise;
}
