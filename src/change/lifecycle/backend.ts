// What differs between a cluster that quorate built and one of kubeadm. change/up/backends.ts chooses.
import type { Observation } from '../../cluster/observed.ts';
import type { Context } from '../../core/context.ts';
import type { Fleet } from '../../machines/fleet.ts';
import type { MachineFacts } from '../../node/facts/facts.ts';
import type { ClusterSpec, MachineSpec } from '../../spec/types.ts';
import type { Step, StepDetail } from '../plan/step.ts';
import type { Toolbox } from '../plan/toolbox.ts';
import type { Outage } from './out-of-service.ts';

export interface Backend {
  /** True while the machine has the saved state of an unfinished change. */
  isChanging(facts: MachineFacts | undefined): boolean;
  /** What brings a running machine in line with cluster.yaml; undefined if nothing differs. Pure. */
  changeOf(spec: ClusterSpec, observed: Observation, machine: MachineSpec): Change | undefined;
  /** The first steps of `reset` and `machine replace`. Pure. Throws if the machine cannot leave. */
  beforeRetiring(spec: ClusterSpec, observed: Observation, machine: MachineSpec): readonly Step[];
  /** Throws PKI_LAST_COPY if no other reachable machine has the cluster's keys. */
  refuseLastKeys(
    ctx: Context,
    fleet: Fleet,
    spec: ClusterSpec,
    observed: Observation,
    machine: MachineSpec,
  ): Promise<void>;
  readonly wipe: {
    readonly title: string;
    /** The directories that it deletes. `/` if the disk goes with the machine. */
    deletes(fleet: Fleet, facts: MachineFacts | undefined): readonly string[];
    /** `observed` is from before the removal. Returns false if the machine is unreachable. */
    run(ctx: Context, fleet: Fleet, spec: ClusterSpec, observed: Observation, machine: MachineSpec): Promise<boolean>;
  };
}

/** One change of a running machine, which succeeds or is rolled back as a whole. */
export interface Change extends Pick<Step, 'title' | 'why' | 'details' | 'targets' | 'disruption'> {
  /** The step's id, after the machine's name. */
  readonly id: string;
  /** Steps that follow it at once. */
  readonly after?: readonly Step[];
  /** Whether pods must leave the node. Changes nothing. */
  drain(ctx: Context, fleet: Fleet): Promise<Outage['drain']>;
  explain?(ctx: Context, tools: Pick<Toolbox, 'fleet' | 'kube'>, isDrained: boolean): Promise<readonly StepDetail[]>;
  /** Checks and downloads while the machine still serves. Returns what will stop. */
  prepare(ctx: Context, tools: Toolbox): Promise<Pick<Outage, 'components' | 'alsoStops' | 'isCutOff'>>;
  /** Saves the machine's former state on the machine, unless an earlier run has. */
  begin(ctx: Context, tools: Toolbox): Promise<Attempt>;
}

export interface Attempt {
  /** Returns when the machine is healthy. */
  apply(): Promise<void>;
  /** Lines from the machine that say why it is not. Never throws. */
  diagnose?(): Promise<readonly string[]>;
  /** Returns when the machine is healthy as it was. */
  rollBack(): Promise<void>;
  /** For messages: what a rollback returns to, unless it is simply the former state. */
  readonly former?: string;
  /** Replaces the hint of ROLLED_BACK. */
  readonly hint?: string;
  /** Deletes the saved state. */
  finish?(): Promise<void>;
}
