// Resolves a scenario's targets ("the leader", "a majority") to machines. Pure: random choices use the seed.

import { failureTolerance, quorum } from '../../cluster/etcd/quorum.ts';
import type { Observation } from '../../cluster/observed.ts';
import { clusterView } from '../../cluster/view/view.ts';
import { QuorateError } from '../../core/errors.ts';
import { ifPresent } from '../../core/reading.ts';
import {
  type ClusterSpec,
  controlPlanes,
  etcdMachines,
  isNode,
  loadBalancers,
  machinesOf,
  workloadMachines,
} from '../../spec/types.ts';
import type { FaultCall, Scenario, Target } from '../scenarios/scenario.ts';

/** Which machines have the roles that move. Absent: none, or unknown. */
export interface RoleHolders {
  readonly etcdLeader?: string;
  readonly vipHolder?: string;
  /** Known only once the drill has deployed its application. */
  readonly application?: string;
  /** By the name of the lease. */
  readonly leases: Readonly<Record<string, string>>;
}

export function roleHolders(spec: ClusterSpec, observed: Observation): RoleHolders {
  const { leader } = clusterView(spec, observed);
  const [vipHolder] = observed.vipHolders;
  const leases = Object.entries(ifPresent(observed.kube)?.leases ?? {}).map(([name, { holder }]) => [name, holder]);
  return {
    ...(leader === undefined ? {} : { etcdLeader: leader.name }),
    vipHolder,
    leases: Object.fromEntries(leases),
  };
}

/** Random choices that the same seed reproduces. */
export interface Random {
  /** 0 or more, below 1. */
  next(): number;
  /** `count` different items in random order. */
  some<T>(items: readonly T[], count: number): readonly T[];
}

/** mulberry32 */
export function createRandom(seed: number): Random {
  let state = seed >>> 0;
  const next = (): number => {
    state = (state + 0x6d2b79f5) >>> 0;
    let t = state;
    t = Math.imul(t ^ (t >>> 15), t | 1);
    t ^= t + Math.imul(t ^ (t >>> 7), t | 61);
    return ((t ^ (t >>> 14)) >>> 0) / 2 ** 32;
  };
  return {
    next,
    some: (items, count) => {
      const rest = [...items];
      const chosen = [];
      while (chosen.length < count && rest.length > 0) chosen.push(...rest.splice(Math.floor(next() * rest.length), 1));
      return chosen;
    },
  };
}

/** The candidate machines of a fault, and how many of them it hits. */
export interface TargetScope {
  readonly count: number;
  readonly among: readonly string[];
  /** What `count` counts, if not machines. */
  readonly noun?: 'zone';
  /** The role that determines the machine, such as `the etcd leader`. */
  readonly role?: string;
}

/** Target kinds for which --target chooses the machine. */
export const SELECTABLE_TARGETS: readonly Target['pick'][] = ['one', 'follower', 'vip-backup'];

const namesOf = (machines: ClusterSpec['machines']): readonly string[] => machines.map(({ name }) => name);

/** The machines that a target may mean. */
export function targetScope(spec: ClusterSpec, target: Target): TargetScope {
  const role = { count: 1, role: describeTarget(target) };
  switch (target.pick) {
    case 'leader':
    case 'follower': {
      if (target.of === 'cilium-operator') return { ...role, among: namesOf(spec.machines.filter(isNode)) };
      const isMember = target.of === 'etcd' && !('on' in target);
      return { ...role, among: namesOf(isMember ? etcdMachines(spec) : controlPlanes(spec)) };
    }
    case 'vip-holder':
    case 'vip-backup':
      return { ...role, among: namesOf(loadBalancers(spec)) };
    case 'application':
      return {
        ...role,
        among: namesOf(target.of === 'stateful-set' ? machinesOf(spec, 'worker') : workloadMachines(spec)),
      };
    case 'zones': {
      const among = namesOf(spec.machines.filter(({ zone }) => zone !== undefined));
      return { count: target.count, among, noun: 'zone' };
    }
    default: {
      const among = namesOf(machinesOfKind(spec, target.of));
      const { length } = among;
      const counts = { one: 1, minority: failureTolerance(length), majority: quorum(length), all: length };
      return { count: length === 0 ? 0 : counts[target.pick], among };
    }
  }
}

function machinesOfKind(spec: ClusterSpec, kind: keyof typeof KINDS): ClusterSpec['machines'] {
  if (kind === 'etcd') return etcdMachines(spec);
  return kind === 'loadbalancer' ? loadBalancers(spec) : machinesOf(spec, kind);
}

export interface TargetChoice {
  readonly spec: ClusterSpec;
  readonly roles: RoleHolders;
  readonly random: Random;
  /** The value of --target. */
  readonly named?: readonly string[];
  /** Targets of other faults, which are not chosen again. */
  readonly taken?: readonly string[];
}

/** The machines that each fault of a scenario hits now. Throws DRILL_NO_TARGET. */
export function chooseAllTargets(
  faults: readonly Pick<FaultCall, 'target'>[],
  choice: TargetChoice,
): readonly (readonly string[])[] {
  const taken: string[] = [];
  return faults.map(({ target }) => {
    const names = chooseTargets(target, { ...choice, taken });
    taken.push(...names);
    return names;
  });
}

/** Throws DRILL_NO_TARGET if no machine fits, or if the role of the --target machine rules it out. */
export function chooseTargets(target: Target, choice: TargetChoice): readonly string[] {
  const names = chosen(target, choice);
  if (names.length > 0) return names;
  const { spec, named = [] } = choice;
  const isNamed = named.length > 0 && SELECTABLE_TARGETS.includes(target.pick);
  const why = isNamed
    ? `${named.join(', ')} ${target.pick === 'vip-backup' ? 'holds the virtual IP' : 'leads'} now`
    : `${spec.name} has no such machine now`;
  throw new QuorateError('DRILL_NO_TARGET', `${describeTarget(target)}: ${why}`);
}

function chosen(target: Target, { spec, roles, random, named, taken = [] }: TargetChoice): readonly string[] {
  const holder = holderOf(target, roles) ?? '';
  if (target.pick === 'leader' || target.pick === 'vip-holder') return holder === '' ? [] : [holder];
  if (target.pick === 'application') {
    const { among } = targetScope(spec, target);
    // Before the application is deployed, any of them shows that the scenario can run.
    return among.filter((name) => name === (roles.application ?? among[0]));
  }
  if (target.pick === 'zones') {
    const zones = [...new Set(spec.machines.flatMap(({ zone }) => zone ?? []))].sort();
    const hit = random.some(zones, target.count);
    return namesOf(spec.machines.filter(({ zone }) => zone !== undefined && hit.includes(zone)));
  }
  const { among, count } = targetScope(spec, target);
  const isMeant = (name: string) => name !== holder && (target.pick === 'all' || !taken.includes(name));
  return named?.filter(isMeant) ?? random.some(among.filter(isMeant), count);
}

/** The current holder of the role that a target refers to. */
function holderOf(target: Target, roles: RoleHolders): string | undefined {
  if (target.pick === 'vip-holder' || target.pick === 'vip-backup') return roles.vipHolder;
  if (target.pick !== 'leader' && target.pick !== 'follower') return undefined;
  return target.of === 'etcd' ? roles.etcdLeader : roles.leases[target.of];
}

const KINDS = {
  'control-plane': 'control plane',
  worker: 'worker',
  etcd: 'etcd member',
  loadbalancer: 'load balancer',
} as const;

const APPLICATION_ROLES = {
  'load-balancer': "the node that announces a Service's address",
  gateway: 'the node with the gateway replica that serves the client',
  'stateful-set': "the worker with a StatefulSet's pod",
} as const;

/** `one control plane`, `the etcd leader`, `more than half of the workers`. */
export function describeTarget(target: Target): string {
  switch (target.pick) {
    case 'one':
      return `one ${KINDS[target.of]}`;
    case 'minority':
      return `less than half of the ${KINDS[target.of]}s`;
    case 'majority':
      return `more than half of the ${KINDS[target.of]}s`;
    case 'all':
      return `all ${KINDS[target.of]}s`;
    case 'leader':
      return target.of === 'etcd' ? 'the etcd leader' : `the leading ${target.of}`;
    case 'follower':
      if (target.of !== 'etcd') return `a standby ${target.of}`;
      return target.on === 'control-plane' ? 'a control plane that does not lead etcd' : 'an etcd follower';
    case 'vip-holder':
      return 'the machine with the virtual IP';
    case 'vip-backup':
      return 'a machine that can take the virtual IP';
    case 'application':
      return APPLICATION_ROLES[target.of];
    case 'zones':
      return target.count === 1 ? 'all machines of one zone' : `all machines of ${target.count} zones`;
  }
}

/** Target kinds that a single machine name cannot replace. */
const SEVERAL: readonly Target['pick'][] = ['minority', 'majority', 'all', 'zones'];

/** Throws MACHINE_NOT_FOUND, and USAGE if a scenario does not allow this machine as its target. */
export function checkNamedTarget(scenarios: readonly Scenario[], spec: ClusterSpec, name: string): void {
  if (!spec.machines.some((machine) => machine.name === name)) {
    const known = namesOf(spec.machines).join(', ');
    throw new QuorateError('MACHINE_NOT_FOUND', `cluster ${spec.name} has no machine "${name}"; it has ${known}`);
  }
  const misfits = scenarios.map((scenario) => misfitOf(scenario, spec, name));
  const first = misfits.find((misfit) => misfit !== undefined);
  if (first === undefined) return;
  const fitting = scenarios.filter((_scenario, index) => misfits[index] === undefined).map((scenario) => scenario.name);
  if (fitting.length === 0) throw first;
  throw new QuorateError('USAGE', first.message, {
    hint: `--target ${name} applies only to: ${fitting.join(', ')}; run the others without it`,
  });
}

function misfitOf({ name: scenario, faults }: Scenario, spec: ClusterSpec, name: string): QuorateError | undefined {
  const choices = faults.map(({ target }) => target).filter(({ pick }) => SELECTABLE_TARGETS.includes(pick));
  if (choices.length === 0 || faults.some(({ target: { pick } }) => SEVERAL.includes(pick))) {
    return new QuorateError('USAGE', `--target: ${scenario} does not let you choose the target machine`, {
      hint: `see its targets: quorate drill show ${scenario}`,
    });
  }
  for (const target of choices) {
    const { among } = targetScope(spec, target);
    const [other] = among;
    // Without any such machine, the scenario is skipped.
    if (other === undefined || among.includes(name)) continue;
    return new QuorateError('USAGE', `--target: ${scenario} targets one of ${among.join(', ')}, not ${name}`, {
      hint: `choose one of these machines: --target ${other}`,
    });
  }
  return undefined;
}
