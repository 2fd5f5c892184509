// Selects scenarios from the command line, checks which this cluster can run, and orders them. Pure.

import { createHash } from 'node:crypto';
import { failureTolerance } from '../../cluster/etcd/quorum.ts';
import { QuorateError } from '../../core/errors.ts';
import { count } from '../../core/terminal/format.ts';
import { differsIn } from '../../spec/local-differences.ts';
import { didYouMean } from '../../spec/mistakes/suggest.ts';
import {
  type ClusterSpec,
  controlPlanes,
  etcdMachines,
  loadBalancers,
  machinesOf,
  workloadMachines,
} from '../../spec/types.ts';
import { drillBackend } from '../backend.ts';
import type { FaultCall, Scenario } from '../scenarios/scenario.ts';
import { votersLost } from './blast-radius.ts';

/** The selection: everything that is named, minus `exclude`. */
export interface ScenarioFilter {
  readonly names?: readonly string[];
  readonly families?: readonly string[];
  readonly suites?: readonly string[];
  readonly all?: boolean;
  readonly exclude?: readonly string[];
}

/** In the order of the catalogue. Throws DRILL_NOT_FOUND for an unknown name, USAGE when nothing is chosen. */
export function selectScenarios(catalogue: readonly Scenario[], choice: ScenarioFilter): readonly Scenario[] {
  const { names = [], families = [], suites = [], all = false, exclude = [] } = choice;
  for (const name of [...names, ...exclude]) scenarioNamed(catalogue, name);
  const known = catalogue.map(({ family }): string => family);
  for (const family of families) requireKnown('family', family, known);
  for (const suite of suites)
    requireKnown(
      'suite',
      suite,
      catalogue.flatMap(({ tags = [] }) => tags),
    );
  const wanted = catalogue.filter(
    ({ name, family, tags = [] }) =>
      all || names.includes(name) || families.includes(family) || tags.some((tag) => suites.includes(tag)),
  );
  const chosen = wanted.filter(({ name }) => !exclude.includes(name));
  if (chosen.length > 0) return chosen;
  throw new QuorateError('USAGE', wanted.length === 0 ? 'no scenario was selected' : 'every scenario is excluded', {
    hint: 'name scenarios (see quorate drill list), or use --family, --suite or --all',
  });
}

/** Throws DRILL_NOT_FOUND. */
export function scenarioNamed(catalogue: readonly Scenario[], name: string): Scenario {
  const found = catalogue.find((scenario) => scenario.name === name);
  if (found !== undefined) return found;
  const names = catalogue.map((scenario) => scenario.name);
  throw notFound('scenario', name, names);
}

function requireKnown(what: string, word: string, known: readonly string[]): void {
  if (!known.includes(word)) throw notFound(what, word, known);
}

function notFound(what: string, word: string, known: readonly string[]): QuorateError {
  const meant = didYouMean(word, known);
  const all = [...new Set(known)].sort().join(', ');
  const hint = meant === undefined ? `valid values: ${all}` : `did you mean ${meant}?`;
  // There are too many scenarios to list; the default hint names the command that lists them.
  const isLong = what === 'scenario' && meant === undefined;
  return new QuorateError('DRILL_NOT_FOUND', `unknown ${what} "${word}"`, isLong ? {} : { hint });
}

/** The prerequisite that the cluster file lacks for a scenario; undefined if there is none. */
export function missingPrerequisite(scenario: Scenario, spec: ClusterSpec): string | undefined {
  const unowned = drillBackend(spec).lackOfOwnership?.(scenario, spec);
  if (unowned !== undefined) return unowned;
  const { needs } = scenario;
  const zones = new Set(spec.machines.flatMap(({ zone }) => zone ?? [])).size;
  const counted: readonly (readonly [needed: number | undefined, there: number, noun: string])[] = [
    [needs.controlPlanes, controlPlanes(spec).length, 'control plane'],
    [needs.members, etcdMachines(spec).length, 'etcd member'],
    [needs.workers, machinesOf(spec, 'worker').length, 'worker'],
    [needs.workloadNodes, workloadMachines(spec).length, 'workload node'],
    [needs.zones, zones, 'zone'],
  ];
  const lacks = [
    ...counted.map(([needed = 0, there, noun]) =>
      there >= needed ? undefined : `needs ${count(needed, noun)}, the cluster has ${there}`,
    ),
    needs.stackedEtcd && spec.etcd.topology !== 'stacked'
      ? 'needs stacked etcd, the cluster has external etcd'
      : undefined,
    needs.setting === undefined || (needs.setting === 'gateway' ? spec.gateway : spec.services)
      ? undefined
      : `needs spec.${needs.setting} in cluster.yaml`,
    needs.setting === 'services.addresses' && spec.services?.bgp
      ? 'needs layer 2 mode, the cluster uses BGP'
      : undefined,
    needs.quorumLoss ? lackOfLoss(scenario, spec) : undefined,
    needs.vip === undefined ? undefined : lackOfVip(needs.vip, spec),
    needs.balancer === undefined ? undefined : lackOfHaproxy(spec),
    needs.nodeLocal && !spec.loadBalancer.nodeLocal ? 'needs spec.loadBalancer.nodeLocal in cluster.yaml' : undefined,
    needs.podNetwork === undefined || spec.networking.cni === needs.podNetwork
      ? undefined
      : `needs ${needs.podNetwork} as the pod network, the cluster has ${spec.networking.cni}`,
    needs.ownClock && sharesClock(spec)
      ? "needs a machine with its own clock, local machines share this host's clock"
      : undefined,
    needs.realPowerCut && !spec.machines.every((machine) => differsIn('power', machine))
      ? 'needs local machines: a power cut over SSH is simulated, and a host that runs must not be fenced'
      : undefined,
  ].filter((text) => text !== undefined);
  return lacks.length === 0 ? undefined : lacks.join(', ');
}

function lackOfLoss(scenario: Scenario, spec: ClusterSpec): string | undefined {
  const members = etcdMachines(spec).length;
  const lost = votersLost(spec, scenario);
  if (lost > failureTolerance(members)) return undefined;
  return `must break the etcd quorum, but takes down only ${lost} of ${members} voters here`;
}

function lackOfVip(vip: true | 'control-plane', spec: ClusterSpec): string | undefined {
  const holders = loadBalancers(spec);
  if (spec.endpoint.vip === undefined || holders.length === 0)
    return 'needs a virtual IP on cluster machines, the cluster has none';
  if (holders.length < 2) return `needs 2 machines that can hold the virtual IP, the cluster has ${holders.length}`;
  return vip === 'control-plane' && holders.some(({ role }) => role !== 'control-plane')
    ? 'needs the virtual IP on control planes, but separate load balancers hold it'
    : undefined;
}

function lackOfHaproxy({ endpoint, loadBalancer: { type } }: ClusterSpec): string | undefined {
  if (endpoint.isRoundRobin) return 'needs HAProxy, the endpoint has no load balancer';
  if (type === 'haproxy') return undefined;
  return `needs HAProxy, ${type === 'external' ? 'the load balancer is outside the cluster' : 'the cluster has NGINX'}`;
}

/** Local machines have the clock of this host. */
export function sharesClock({ machines }: ClusterSpec): boolean {
  return machines.every((machine) => differsIn('clock', machine));
}

/**
 * The scenario with its last faults lasting for at least `holdMs`: some alerts need minutes. Faults that end earlier
 * than others do so on purpose.
 */
export function withMinFaultDuration(scenario: Scenario, holdMs: number): Scenario {
  const endOf = ({ atMs, forMs = 0 }: FaultCall) => atMs + forMs;
  const lastEnd = Math.max(...scenario.faults.map(endOf));
  const faults = scenario.faults.map((call) => {
    const { forMs = holdMs, atMostMs } = call;
    if (forMs >= holdMs || endOf(call) !== lastEnd) return call;
    return { ...call, forMs: holdMs, ...(atMostMs === undefined ? {} : { atMostMs: Math.max(atMostMs, holdMs) }) };
  });
  return { ...scenario, faults };
}

export interface PlannedRepetition {
  readonly scenario: Scenario;
  /** The repetition number, starting at 1. */
  readonly repetition: number;
  readonly seed: number;
}

/** Seeds are below 2^32: short enough to type, and exact in JSON. */
export const SEED_LIMIT = 2 ** 32;

/** The seed of a repetition does not depend on which other scenarios run. */
export function derivedSeed(seed: number, scenario: string, repetition: number): number {
  return createHash('sha256').update(`${seed} ${scenario} ${repetition}`).digest().readUInt32BE(0);
}

/** Scenarios take turns: the kubelet restarts a component later each time if it is killed several times in a row. */
export function planRepetitions(
  scenarios: readonly Scenario[],
  repeat: number,
  seed: number,
): readonly PlannedRepetition[] {
  return Array.from({ length: repeat }, (_, index) => index + 1).flatMap((repetition) =>
    scenarios.map((scenario) => ({ scenario, repetition, seed: derivedSeed(seed, scenario.name, repetition) })),
  );
}
