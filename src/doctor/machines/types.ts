import type { ConnectionProbe } from '../../cluster/connections/probe.ts';
import type { HostInspection } from '../../cluster/machines/inspect-host.ts';
import type { Observation, ObservedMachine } from '../../cluster/observed.ts';
import { hasJoined } from '../../node/facts/joined.ts';
import type { ClusterSpec, MachineSpec } from '../../spec/types.ts';

export interface MachineCheckInput {
  readonly spec: ClusterSpec;
  readonly observed: Pick<Observation, 'machines' | 'wipeForeign' | 'kube' | 'etcd'> &
    Partial<Pick<Observation, 'apiServers' | 'vipHolders'>>;
  /** Of the connections that the change adds. */
  readonly probes?: readonly ConnectionProbe[];
  /** New nodes that do not reach the owner's load balancer. */
  readonly withoutEndpoint?: readonly string[];
  /** By machine name. Only `doctor` sends them. */
  readonly queries?: Readonly<Record<string, MachineQueries>>;
}

/** By address. An address is absent if its query could not be sent. */
export type QueryResults = Readonly<Record<string, 'responds' | 'silent'>>;

interface MachineQueries {
  readonly dns: QueryResults;
  readonly arp: QueryResults;
}

export interface MachineProblem {
  readonly machine: string;
  /** failed: `quorate up` refuses the machine. */
  readonly state: 'warning' | 'failed';
  /** The problem, printed after the machine's name. */
  readonly what: string;
  /** A command or a change to cluster.yaml. */
  readonly fix: string | LocalFix;
}

/** What to run or do on the machine itself. It is printed once for all machines that need it. */
export type LocalFix = { readonly command: string } | { readonly action: string };

export interface MachineCheck {
  /** kebab-case, and different from those of this host's checks. Scripts depend on it. */
  readonly id: string;
  readonly title: string;
  find(input: MachineCheckInput): readonly MachineProblem[];
  /** What a pass does not show, although the title suggests it. */
  caveat?(input: MachineCheckInput): string | undefined;
}

/** A machine that answered. */
export interface ReachableMachine {
  readonly machine: MachineSpec;
  readonly facts: NonNullable<ObservedMachine['facts']>;
  readonly inspection?: HostInspection;
  readonly ufwRules?: ObservedMachine['ufwRules'];
  readonly boot?: ObservedMachine['boot'];
  readonly queries?: MachineQueries;
  /** The machine has not joined yet, so problems can be fixed before quorate writes to it. */
  readonly isNew: boolean;
}

export function reachableMachines({ spec, observed, queries }: MachineCheckInput): readonly ReachableMachine[] {
  return spec.machines.flatMap((machine) => {
    const { facts, inspection, ufwRules, boot } = observed.machines[machine.name] ?? {};
    if (facts === undefined) return [];
    return [
      { machine, facts, isNew: isNewMachine(facts), inspection, ufwRules, boot, queries: queries?.[machine.name] },
    ];
  });
}

export function isNewMachine(facts: ReachableMachine['facts']): boolean {
  return facts.cluster === undefined && !hasJoined(facts);
}

/** For problems that only matter before a machine joins. */
export function unlessJoined({ isNew }: ReachableMachine): MachineProblem['state'] {
  return isNew ? 'failed' : 'warning';
}
