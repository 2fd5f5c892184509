// What an exercise is made of. Each one is a file in exercises/.
import type { ConditionResult } from '../cluster/findings/condition.ts';
import type { Observation } from '../cluster/observed.ts';
import type { Context } from '../core/context.ts';
import type { Fleet } from '../machines/fleet.ts';
import type { ClusterSpec } from '../spec/types.ts';

/** Facts from the start of a lab that its texts and goals need. */
export type InitialFacts = Readonly<Record<string, string>>;

/** What an exercise's texts are rendered from: names and addresses differ between hosts. */
export interface LabContext {
  readonly spec: ClusterSpec;
  readonly notes: InitialFacts;
}

/** What an exercise needs to change the machines. */
export interface LabTools {
  readonly ctx: Context;
  readonly fleet: Fleet;
}

/** The whole lab at the moment of a check. */
export interface Inspection extends LabContext, LabTools {
  readonly observed: Observation;
}

/** A goal checks the state of the cluster, never how it was reached. */
export interface Goal {
  readonly id: string;
  readonly title: string;
  /** The check briefly breaks something, so all earlier goals must be reached first. */
  readonly isTrial?: true;
  readonly check: (inspection: Inspection) => ConditionResult | Promise<ConditionResult>;
}

/** One step of the solution, in the order in which it is typed. */
export interface SolutionStep {
  /** What the commands do. */
  readonly does: string;
  /** Names of machines. */
  readonly on: readonly string[];
  /** The commands, for a login shell. */
  readonly run: string;
  /** The name of a variable that passes the last line of the output to later steps. */
  readonly gives?: string;
}

export interface Exercise {
  readonly name: string;
  /** Imperative: `Recover a lost control plane`. */
  readonly title: string;
  /** The time that an exam would give. */
  readonly minutes: number;
  /** The starting point. machines: ready for kubeadm. cluster: a healthy cluster with three control planes. */
  readonly begins: 'machines' | 'cluster';
  /** Breaks the cluster, or prepares what the task needs. */
  readonly setUp: (workshop: LabTools) => Promise<InitialFacts>;
  readonly task: (scene: LabContext) => string;
  /** From a nudge to nearly the solution. */
  readonly hints: (scene: LabContext) => readonly string[];
  readonly solution: (scene: LabContext) => readonly SolutionStep[];
  readonly goals: readonly Goal[];
}
