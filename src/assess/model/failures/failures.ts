// The failures to simulate, and their results as scenarios.

import { QuorateError } from '../../../core/errors.ts';
import { didYouMean } from '../../../spec/mistakes/suggest.ts';
import type { Failure, Impact, Loss, ObjectName, Options, Scenario, Tally } from '../../findings.ts';
import { nodePools, spotNodes } from '../cloud.ts';
import { type Cluster, isSeen, keyOf } from '../cluster.ts';
import type { Lost } from '../control-plane/control-plane.ts';
import { type Effect, idsOf, isOutage, severity, worst } from '../effects.ts';
import { byRank, compareText } from '../maps.ts';
import { neededByNamespaces } from '../needs.ts';
import { simulateColdStart } from './cold-start.ts';
import { simulateDrain } from './drain.ts';
import { type Result, simulateLoss } from './loss.ts';

export interface Simulation {
  readonly kind: Failure['kind'];
  readonly loss: Loss;
}

export interface Simulated extends Simulation, Result {}

/** Throws USAGE for a name that the cluster does not have. */
export function lookUp<T>(known: ReadonlyMap<string, T>, what: string, name: string, list: string): T {
  const found = known.get(name);
  if (found !== undefined) return found;
  const guess = didYouMean(name, [...known.keys()]);
  throw new QuorateError('USAGE', `the cluster has no ${what} ${name}`, {
    hint: guess ? `did you mean ${guess}?` : list,
  });
}

export function lostIn(cluster: Cluster, { nodes = [], zones = [], pools = [], spot }: Loss): Lost {
  const named = nodes.map((name) => lookUp(cluster.nodes, 'node', name, 'kubectl get nodes'));
  const zoned = zones.flatMap((name) =>
    lookUp(cluster.zones, 'zone', name, 'kubectl get nodes -L topology.kubernetes.io/zone'),
  );
  const pooled = pools.flatMap((name) =>
    lookUp(nodePools(cluster), 'node pool', name, 'kubectl get nodes --show-labels'),
  );
  if (spot && spotNodes(cluster).length === 0)
    throw new QuorateError('USAGE', 'the cluster has no node with a label of spot nodes', {
      hint: 'kubectl get nodes --show-labels',
    });
  return { nodes: new Set([...named, ...zoned, ...pooled, ...(spot ? spotNodes(cluster) : [])]), zones };
}

/** The zone that has every node. Its loss is no finding about any application. */
export function onlyZone({ nodes, zones }: Cluster): string | undefined {
  return [...zones].find(([, members]) => members.length === nodes.size)?.[0];
}

/** A misspelt namespace would look as if nothing in it could fail. */
export function requireNamespaces(cluster: Cluster, { namespaces = [] }: Options): void {
  if (namespaces.length === 0 || !isSeen(cluster.recording, 'namespaces')) return;
  const names = [...cluster.namespaces.keys(), ...cluster.groups.map(({ spec }) => spec.namespace)];
  const known = new Map(names.map((name) => [name, name]));
  for (const name of namespaces) lookUp(known, 'namespace', name, 'kubectl get namespaces');
}

export function everyFailure(cluster: Cluster): Simulation[] {
  const { nodes } = cluster;
  const zones = onlyZone(cluster) === undefined ? [...cluster.zones.keys()].sort() : [];
  const ready = [...nodes.values()].filter((node) => node.ready).map(({ name }) => ({ nodes: [name] }));
  return [
    ...ready.map((loss) => ({ kind: 'node' as const, loss })),
    ...zones.map((name) => ({ kind: 'zone' as const, loss: { zones: [name] } })),
    ...ready.map((loss) => ({ kind: 'drain' as const, loss })),
    { kind: 'cold-start', loss: {} },
  ];
}

export function isShown(cluster: Cluster, options: Options, name: ObjectName): boolean {
  const { namespaces } = options;
  if (!namespaces?.length || name.namespace === undefined || namespaces.includes(name.namespace)) return true;
  return neededByNamespaces(cluster, options).has(name);
}

function inOrder(a: Effect, b: Effect): number {
  const rank = (effect: Effect) =>
    (effect.accepted === undefined ? 100 : 0) +
    (isOutage(effect) ? 50 : 0) +
    4 * severity(effect.outcome) +
    (effect.blocksDrain ? 2 : 0) +
    (effect.role ? 1 : 0);
  return (
    rank(b) - rank(a) || compareText(keyOf(a.subject), keyOf(b.subject)) || compareText(a.subject.kind, b.subject.kind)
  );
}

export function simulate(cluster: Cluster, simulation: Simulation, options: Options): Simulated {
  const lost = lostIn(cluster, simulation.loss);
  const [node] = lost.nodes;
  const run = () => (simulation.kind === 'drain' && node ? simulateDrain(cluster, node) : simulateLoss(cluster, lost));
  const { api, effects } = simulation.kind === 'cold-start' ? simulateColdStart(cluster) : run();
  // A webhook in another namespace appears as the cause for the pods that it rejects.
  const shown = effects.filter(
    ({ subject, role }) => (role !== undefined && role !== 'webhook') || isShown(cluster, options, subject),
  );
  return { ...simulation, api, effects: shown.sort(inOrder) };
}

export function counted({ effects }: Result): Effect[] {
  return effects.filter(({ accepted }) => accepted === undefined);
}

export function scenarioOf(cluster: Cluster, result: Simulated): Scenario {
  const { kind, loss, api, effects } = result;
  const names =
    kind === 'combination'
      ? [...lostIn(cluster, loss).nodes].map(({ name }) => name)
      : [...(loss.nodes ?? loss.zones ?? [])];
  const impacts = effects.map(({ remedies, ...impact }): Impact => ({ ...impact, fixes: idsOf([{ remedies }]) }));
  const outcome = worst(counted(result).map((effect) => effect.outcome));
  return {
    kind,
    names,
    outcome: kind === 'cold-start' && outcome === 'keeps-serving' ? 'returns' : outcome,
    api,
    impacts,
  };
}

const KIND_ORDER: readonly Failure['kind'][] = ['combination', 'node', 'zone', 'drain', 'cold-start'];

/** Failures of one kind with equal impacts become one scenario. */
export function grouped(scenarios: readonly Scenario[]): Scenario[] {
  const groups = new Map<string, Scenario>();
  for (const { names, ...scenario } of scenarios) {
    // The subject determines its routes and dependents.
    const key = JSON.stringify([
      scenario.kind,
      scenario.api,
      scenario.impacts.map(({ routes: _, neededBy: _by, ...impact }) => impact),
    ]);
    const group = groups.getOrInsertComputed(key, () => ({ ...scenario, names: [] }));
    for (const name of names) group.names.push(name);
  }
  const rank = ({ kind, outcome, api, impacts }: Scenario) => {
    const open = impacts.filter(({ accepted }) => accepted === undefined);
    const level = Math.max(
      kind === 'cold-start' && outcome === 'returns' ? 0 : 2 * severity(outcome),
      open.some(isOutage) ? 4 : 0,
      open.some((one) => one.blocksDrain) ? 3 : 0,
    );
    return [level, Number(api === 'stays-down'), -KIND_ORDER.indexOf(kind), open.filter(isOutage).length];
  };
  const ranked = [...groups.values()].map((scenario) => ({ scenario, rank: rank(scenario) }));
  return ranked.sort((a, b) => byRank(a.rank, b.rank)).map(({ scenario }) => scenario);
}

export function tally(results: readonly Result[]): Tally {
  const total = { total: results.length, outages: 0, staysDown: 0, blocked: 0, unknown: 0 };
  for (const effects of results.map(counted)) {
    if (effects.some(isOutage)) total.outages++;
    else if (effects.some(({ blocksDrain }) => blocksDrain)) total.blocked++;
    else if (effects.some(({ outcome }) => outcome === 'unknown')) total.unknown++;
    if (effects.some(({ outcome }) => outcome === 'stays-down')) total.staysDown++;
  }
  return total;
}
