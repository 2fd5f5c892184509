// What the rules for one machine share.

import { componentsOn, pathsOf } from '../../node/catalogue.ts';
import type { Component } from '../../node/component.ts';
import { damagedBinaries, type MachineFacts } from '../../node/facts/facts.ts';
import { WRITTEN_DIR } from '../../node/paths.ts';
import type { ClusterSpec, MachineSpec } from '../../spec/types.ts';
import { inspectWith, type NextStep, onMachine, repairWithUp } from '../advice/next-step.ts';
import type { Observation } from '../observed.ts';
import type { ObservedNode } from '../observed-kube.ts';
import { clusterView } from '../view/view.ts';
import type { Situation, SituationRule } from './finding.ts';

export interface MachineInput {
  readonly spec: ClusterSpec;
  readonly observed: Observation;
  readonly machine: MachineSpec;
  readonly facts: MachineFacts;
  readonly node?: ObservedNode;
}

export type MachineFinding = Omit<Situation, 'id' | 'where'> & Partial<Pick<Situation, 'id'>>;

/** The reachable machines of a cluster that has formed. */
export function machineInputs(spec: ClusterSpec, observed: Observation): readonly MachineInput[] {
  const view = clusterView(spec, observed);
  return spec.machines.flatMap((machine) => {
    const { facts, node } = view.machine(machine.name);
    return view.hasFormed && facts !== undefined && facts.foreign === undefined
      ? { spec, observed, machine, facts, node }
      : [];
  });
}

export function onEachMachine(rule: (input: MachineInput) => readonly MachineFinding[]): SituationRule {
  return (spec, observed) =>
    machineInputs(spec, observed).flatMap((input) =>
      rule(input).map((finding): Situation => ({ id: 'node-broken', where: input.machine.name, ...finding })),
    );
}

/** Those of quorate's files that are not as it wrote them. */
export function alteredFiles({ files }: MachineFacts, paths: readonly string[]): readonly string[] {
  return paths.filter((path) => files[WRITTEN_DIR + path] && files[WRITTEN_DIR + path]?.sha256 !== files[path]?.sha256);
}

export function describeAltered({ files }: MachineFacts, path: string): string {
  return `${path} was ${path in files ? 'changed by hand' : 'deleted'}`;
}

/** What `up` would restore of a component, a sentence each. */
export function damageTo({ spec, machine, facts }: MachineInput, component: Component | undefined): readonly string[] {
  if (component === undefined || !componentsOn(spec, machine).includes(component)) return [];
  const binaries = damagedBinaries(facts).filter((path) =>
    component.programs?.some((name) => path.endsWith(`/${name}`)),
  );
  return [...binaries, ...alteredFiles(facts, pathsOf(component))].map((path) => describeAltered(facts, path));
}

export const RESTORE_FILES: NextStep = repairWithUp('restores these files, and starts what needs them');

export function showJournal(machine: string, unit: string): NextStep {
  return inspectWith(onMachine(machine, 'journalctl', '-u', unit, '-n', '50', '--no-pager'), 'shows its log');
}
