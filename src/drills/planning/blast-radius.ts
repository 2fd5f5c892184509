// The blast radius: what a drill may take down, and what remains. Shown before any fault is injected. Pure.
import { describeQuorum, failureTolerance, quorum } from '../../cluster/etcd/quorum.ts';
import { count } from '../../core/terminal/format.ts';
import { formatDuration } from '../../core/time/wait.ts';
import { API_SERVER_PORT } from '../../spec/network/ports.ts';
import { nodeLossOf } from '../../spec/settings/node-timings.ts';
import { type ClusterSpec, controlPlanes, etcdMachines } from '../../spec/types.ts';
import { limitsFor } from '../judging/expectations.ts';
import { unitOf } from '../judging/report-model.ts';
import type { FaultCall, Scenario } from '../scenarios/scenario.ts';
import { SELECTABLE_TARGETS, type TargetScope, targetScope } from './targets.ts';

export interface ScenarioRadius {
  readonly scenario: string;
  readonly title: string;
  /** What is done to machines before anything is measured. */
  readonly preparation?: string;
  /** Machines that may be hit; the seed and the roles decide which. */
  readonly mayHit: readonly string[];
  /** `one of cp1, cp2, cp3` */
  readonly targets: readonly string[];
  /** Most voters that are down at the same time. */
  readonly voters: number;
  /** Voters that may fail in addition; below 0: the quorum is lost. */
  readonly toleranceLeft: number;
  /** The limits for what clients see. */
  readonly clients: readonly string[];
  /** A fault that lasts until everything is measured; milliseconds. */
  readonly stays?: { readonly forMs: number; readonly atMostMs: number };
  /** Why it needs --beyond-tolerance. */
  readonly beyond?: string;
}

/** What a run of drills may do. The user confirms this. */
export interface BlastRadius {
  readonly cluster: string;
  /** `3 voters, quorum 2, tolerates 1 failure` */
  readonly quorum: string;
  readonly scenarios: readonly ScenarioRadius[];
  readonly repeat: number;
  /** How long the probes run, excluding the time to settle and recover; milliseconds. */
  readonly atLeastMs: number;
  readonly atMostMs: number;
}

/** A killed component is back within moments, milliseconds. */
const SELF_HEAL_MS = 10_000;
/** Faults that only slow a member down; a slow member still votes. */
const SLOW_ONLY = ['api-flood', 'cpu-hog'];
/** Faults that affect neither etcd members nor the network between them. */
const BESIDE_VOTES = ['vip-removed', 'vip-conflict', 'network-delay', 'clock-step', 'gateway-kill'];
/** Percent of lost packets that TCP can handle. */
const BEARABLE_LOSS = 10;
/** Components that etcd does not need in order to vote. */
const BESIDE_ETCD = [
  ...['kube-apiserver', 'kube-controller-manager', 'kube-scheduler', 'kubelet', 'haproxy', 'keepalived'],
  ...['cilium-agent', 'cilium-operator'],
];

const GATHERING =
  'kube-scheduler and kube-controller-manager on the other control planes are frozen for a few seconds, and restarted if they were the leader';

/** `named`: the value of --target. */
export function blastRadius(
  spec: ClusterSpec,
  scenarios: readonly Scenario[],
  repeat: number,
  named: readonly string[] = [],
): BlastRadius {
  const inAll = (timeOf: (scenario: Scenario) => number) =>
    scenarios.reduce((sum, scenario) => sum + timeOf(scenario), 0) * repeat;
  const endOf = (faults: readonly FaultCall[], lengthOf: (call: FaultCall) => number) =>
    Math.max(0, ...faults.map((call) => call.atMs + lengthOf(call)));
  return {
    cluster: spec.name,
    quorum: describeQuorum(etcdMachines(spec).length),
    scenarios: scenarios.map((scenario) => scenarioRadius(spec, scenario, named)),
    repeat,
    atLeastMs: inAll(({ faults, observeMs }) => endOf(faults, ({ forMs = 0 }) => forMs) + observeMs),
    atMostMs: inAll(
      ({ faults, deadlineMs }) => endOf(faults, ({ forMs = 0, atMostMs = forMs }) => atMostMs) + deadlineMs,
    ),
  };
}

export function scenarioRadius(spec: ClusterSpec, scenario: Scenario, named: readonly string[] = []): ScenarioRadius {
  const { name, title, prepare, faults, expects } = scenario;
  const hits = faults.map((call) => faultScope(spec, call, named));
  const voters = votersAway(spec, faults, hits, 'most');
  const mayHit = new Set(hits.flatMap(({ among }) => among));
  const away = hits.flatMap(({ among }, index) => (SLOW_ONLY.includes(faults[index]?.fault ?? '') ? [] : among));
  const beyond = beyondOf(spec, scenario, away, voters);
  const [stays] = faults
    .flatMap(({ forMs, atMostMs }) => (forMs === undefined || atMostMs === undefined ? [] : [{ forMs, atMostMs }]))
    .sort((a, b) => b.atMostMs - a.atMostMs);
  return {
    scenario: name,
    title,
    ...(prepare === 'gather-roles' ? { preparation: GATHERING } : {}),
    mayHit: spec.machines.map((machine) => machine.name).filter((machine) => mayHit.has(machine)),
    targets: together(hits.filter((hit) => hit.count > 0)).map(wordsOf),
    voters,
    toleranceLeft: etcdMachines(spec).length - voters - quorum(etcdMachines(spec).length),
    clients: expects.flatMap((expectation) => {
      const { atMost, atLeast } = limitsFor(expectation, spec.failover, nodeLossOf(spec));
      const say = (limit: number) => (unitOf(expectation.metric) === 'ms' ? formatDuration(limit) : String(limit));
      const bounds = [
        ...(atLeast === undefined ? [] : [`at least ${say(atLeast)}`]),
        ...(atMost === undefined ? [] : [`at most ${say(atMost)}`]),
      ];
      return bounds.length === 0 ? [] : [`${expectation.title}: ${bounds.join(', ')}`];
    }),
    stays,
    beyond,
  };
}

function beyondOf(spec: ClusterSpec, scenario: Scenario, away: readonly string[], voters: number): string | undefined {
  if (scenario.beyondTolerance === true) return 'this scenario causes more failures than any cluster tolerates';
  const all = etcdMachines(spec);
  const tolerated = failureTolerance(all.length);
  const servers = controlPlanes(spec);
  if (servers.length === 1 && away.includes(servers[0]?.name ?? '')) return 'the cluster has a single control plane';
  const zones = new Set(servers.map(({ zone }) => zone)).size;
  if (scenario.faults.some(({ target }) => target.pick === 'zones' && target.count >= zones))
    return 'this scenario may take down every control plane';
  if (tolerated === 0 && all.some(({ name }) => away.includes(name))) return describeQuorum(all.length);
  return voters > tolerated ? `${describeQuorum(all.length)}, and this scenario may take down ${voters}` : undefined;
}

/** Adds up faults that choose from the same machines, because each fault hits different machines. */
function together(hits: readonly TargetScope[]): readonly TargetScope[] {
  const sums = new Map<string, TargetScope>();
  for (const hit of hits) {
    const key = [hit.noun, hit.role, ...hit.among].join(' ');
    sums.set(key, { ...hit, count: hit.count + (sums.get(key)?.count ?? 0) });
  }
  return [...sums.values()];
}

/** `cp1`, `one of cp1, cp2`, `the etcd leader: one of cp1, cp2`, `all of cp1, cp2`, `1 zone of cp1, worker1`. */
function wordsOf({ count: number, among, noun, role }: TargetScope): string {
  const names = among.join(', ');
  if (noun !== undefined) return `${count(number, noun)} of ${names}`;
  if (among.length <= 1) return names;
  if (role !== undefined) return `${role}: one of ${names}`;
  if (number >= among.length) return `all of ${names}`;
  return number === 1 ? `one of ${names}` : `${number} of ${names}`;
}

export function faultScope(spec: ClusterSpec, { target }: FaultCall, named: readonly string[]): TargetScope {
  if (named.length > 0 && SELECTABLE_TARGETS.includes(target.pick)) return { count: named.length, among: named };
  return targetScope(spec, target);
}

/** Voters that a scenario always takes down, whatever the seed chooses. */
export function votersLost(spec: ClusterSpec, { faults }: Scenario): number {
  const hits = faults.map((call) => faultScope(spec, call, []));
  return votersAway(spec, faults, hits, 'least');
}

/** The worst or the mildest case that the seed can choose. */
type Bound = 'most' | 'least';

/** Voters that are down at the worst moment. */
function votersAway(
  spec: ClusterSpec,
  faults: readonly FaultCall[],
  hits: readonly TargetScope[],
  bound: Bound,
): number {
  const all = etcdMachines(spec).map(({ name }) => name);
  const each = faults.map((fault, index) => {
    const hit = hits[index];
    if (hit === undefined || keepsVotes(fault)) return 0;
    if (fault.target.pick === 'zones') return votersOfZones(spec, fault.target.count, bound);
    const voters = hit.among.filter((name) => all.includes(name)).length;
    return bound === 'most' ? Math.min(hit.count, voters) : Math.max(0, hit.count - (hit.among.length - voters));
  });
  const isThere = ({ atMs, forMs = SELF_HEAL_MS, atMostMs = forMs }: FaultCall, momentMs: number) =>
    atMs <= momentMs && momentMs < atMs + atMostMs;
  const moments = faults.map(({ atMs }) =>
    faults.reduce((sum, fault, index) => (isThere(fault, atMs) ? sum + (each[index] ?? 0) : sum), 0),
  );
  return Math.min(all.length, Math.max(0, ...moments));
}

/** Whether etcd members keep voting on the machines that are hit. */
function keepsVotes({ fault, options: { component, operation, port, percent = 100 } = {} }: FaultCall): boolean {
  return (
    SLOW_ONLY.includes(fault) ||
    BESIDE_VOTES.includes(fault) ||
    BESIDE_ETCD.includes(String(component)) ||
    operation === 'move-leader' ||
    port === API_SERVER_PORT ||
    Number(percent) <= BEARABLE_LOSS
  );
}

/** Counts in the zones with the most or the fewest voters; a zone may have none. */
function votersOfZones(spec: ClusterSpec, zoneCount: number, bound: Bound): number {
  const voters = etcdMachines(spec);
  const zones = new Set(spec.machines.flatMap(({ zone }) => zone ?? []));
  return [...zones]
    .map((zone) => voters.filter((machine) => machine.zone === zone).length)
    .sort((a, b) => (bound === 'most' ? b - a : a - b))
    .slice(0, zoneCount)
    .reduce((sum, size) => sum + size, 0);
}
