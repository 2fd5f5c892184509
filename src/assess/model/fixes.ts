// Ranks the fixes, and checks the best patches by simulating the failures again on a patched copy of the recording.
import type { Fix, Options } from '../findings.ts';
import type { Kind, Kinds, RecordedPod, Recording } from '../recording.ts';
import { type Cluster, type Group, indexCluster, itemsOf, keyOf, type Node, type Workload } from './cluster.ts';
import { type Edit, type Effect, isOutage, type Remedy, type RiskDraft } from './effects.ts';
import { counted, type Simulated, type Simulation, simulate } from './failures.ts';
import { add, cached, compareText } from './maps.ts';
import { domainOf, fits, freeResources, NO_PREEMPTION, plainShape, poolOf } from './pools.ts';
import { replicasOf } from './remedies.ts';
import { Rules } from './rules.ts';

/** Checking needs a second index of the cluster, so only the best fixes are checked, all at once. */
const CHECKED_FIXES = 20;
const CHECKED_FAILURES = 8;

interface Ranked {
  readonly remedy: Remedy;
  /** The impacts that the fix addresses, by failure. */
  readonly against: Map<Simulated, Effect[]>;
  score: number;
}

function weightOf(effect: Effect): number {
  if (!isOutage(effect)) return effect.blocksDrain ? 1 : 0.1;
  const breadth =
    effect.role === 'api' || effect.role === 'pod-network'
      ? 10
      : effect.role === 'dns'
        ? 5
        : effect.role || effect.routes
          ? 2
          : 1;
  return (effect.outcome === 'stays-down' ? 3 : 1) * breadth;
}

function rank(results: readonly Simulated[], risks: readonly RiskDraft[]): Ranked[] {
  const all = new Map<string, Ranked>();
  const entry = (remedy: Remedy) => cached(all, remedy.id, () => ({ remedy, against: new Map(), score: 0 }));
  for (const result of results) {
    for (const effect of result.effects) {
      for (const ranked of new Set(effect.remedies.map(entry))) {
        if (effect.accepted !== undefined) continue;
        ranked.score += weightOf(effect) / effect.remedies.length;
        cached(ranked.against, result, () => []).push(effect);
      }
    }
  }
  for (const { remedies, severity } of risks)
    for (const remedy of remedies) entry(remedy).score += severity === 'critical' ? 30 : 0.5;
  return [...all.values()].sort((a, b) => b.score - a.score || compareText(a.remedy.id, b.remedy.id));
}

/** Nodes for the workload's pods after a rollout that spreads them. Undefined if they do not fit. */
function spreadOut(workload: Workload, key: string, taken: Map<Node, Map<string, number>>): Node[] | undefined {
  const group = workload.groups[0] as Group;
  const { cluster } = group;
  const shape = plainShape(group);
  const old = workload.groups.flatMap(({ pods }) => pods);
  const homes = new Set(old.flatMap(({ node }) => node ?? []));
  const rules = new Rules({ cluster, kind: 'drain', nodes: homes, evicted: new Set(old) })
    .of(group)
    .filter(({ kind }) => kind !== 'spread');
  const free = (node: Node) => cached(taken, node, () => new Map(freeResources(node, NO_PREEMPTION)));
  const take = (node: Node, sign: number) => {
    for (const [resource, amount] of shape.requests) add(free(node), resource, -sign * amount);
  };
  for (const { node } of old) if (node) take(node, -1);
  const chosen: Node[] = [];
  const isFeasible = (node: Node) =>
    fits(free(node), shape) &&
    rules.every((rule) => {
      const domain = domainOf(node, rule.key);
      const repelsItself = rule.kind !== 'affinity' && rule.groups.has(group);
      return rule.allows(domain) && !(repelsItself && chosen.some((other) => domainOf(other, rule.key) === domain));
    });
  const wanted = Math.max(2, replicasOf(workload));
  const domains = [...poolOf(group).split(key).values()];
  // Each round adds one pod to each domain. With maxSkew 1, a full domain prevents the next round.
  for (let isComplete = true; isComplete && chosen.length < wanted; ) {
    for (const { nodes } of domains) {
      if (chosen.length === wanted) break;
      const node = nodes.find(isFeasible);
      if (node === undefined) isComplete = false;
      else take(chosen[chosen.push(node) - 1] as Node, 1);
    }
  }
  return chosen.length === wanted ? chosen : undefined;
}

function edited(
  cluster: Cluster,
  edits: readonly Edit[],
): { recording: Recording; moved: Map<Edit, Node[] | undefined> } {
  const replaced = new Map<unknown, readonly unknown[]>();
  const moved = new Map<Edit, Node[] | undefined>();
  const taken = new Map<Node, Map<string, number>>();
  for (const edit of edits) {
    if (!('workload' in edit)) {
      replaced.set('budget' in edit ? edit.budget : edit.webhook, [edit.to]);
      continue;
    }
    const { workload, spreadOver } = edit;
    const pods = workload.groups.flatMap((group) => group.pods.map(({ recorded }) => recorded));
    const nodes = spreadOver === undefined ? [] : spreadOut(workload, spreadOver, taken);
    moved.set(edit, nodes);
    if (nodes === undefined) continue;
    for (const pod of pods)
      replaced.set(
        pod,
        (replaced.get(pod) ?? [pod]).map((one) => ({ ...(one as RecordedPod), ...edit.pod })),
      );
    if (spreadOver === undefined) continue;
    const template = { ...(replaced.get(pods[0])?.[0] as RecordedPod), ready: true, terminating: false };
    for (const pod of pods) replaced.set(pod, []);
    replaced.set(
      pods[0],
      nodes.map(({ name }, index) => ({ ...template, name: `${template.name}-${index}`, node: name })),
    );
    if (workload.recorded) replaced.set(workload.recorded, [{ ...workload.recorded, replicas: nodes.length }]);
  }
  const { recording } = cluster;
  const objects = { ...recording.objects };
  const update = <K extends Kind>(kind: K) => {
    const items = itemsOf(recording, kind).flatMap((item) => (replaced.get(item) as Kinds[K][] | undefined) ?? [item]);
    if (objects[kind]?.seen) Object.assign(objects, { [kind]: { ...objects[kind], items } });
  };
  for (const kind of ['pods', 'deployments', 'budgets', 'webhooks'] as const) update(kind);
  return { recording: { ...recording, objects }, moved };
}

type Check = 'passed' | 'failed' | 'unschedulable';

/** A fix passes if it removes its impacts, both in the original failures and when the pods' new nodes fail. */
function checkFixes(cluster: Cluster, best: readonly Ranked[], options: Options): Map<Ranked, Check> {
  const candidates = best.filter(({ remedy, against }) => remedy.edit && against.size > 0).slice(0, CHECKED_FIXES);
  if (candidates.length === 0) return new Map();
  const { recording, moved } = edited(
    cluster,
    candidates.map(({ remedy }) => remedy.edit as Edit),
  );
  const fixed = indexCluster(recording);
  const results = new Map<string, Simulated>();
  const again = ({ kind, loss }: Simulation) =>
    cached(results, JSON.stringify([kind, loss]), () => simulate(fixed, { kind, loss }, options));
  const check = ({ remedy, against }: Ranked): Check => {
    const edit = remedy.edit as Edit;
    if (moved.has(edit) && moved.get(edit) === undefined) return 'unschedulable';
    const homes = (moved.get(edit) ?? [])
      .slice(0, CHECKED_FAILURES)
      .flatMap(({ name }) => (['node', 'drain'] as const).map((kind) => ({ kind, loss: { nodes: [name] } })));
    const id = ({ subject }: Effect) => `${subject.kind}/${keyOf(subject)}`;
    const subjects = new Set([...against.values()].flat().map(id));
    const mustServe = 'workload' in edit && edit.spreadOver !== undefined;
    const isBad = (effect: Effect) =>
      effect.remedies.some((one) => one.id === remedy.id) ||
      (subjects.has(id(effect)) &&
        (mustServe
          ? isOutage(effect)
          : effect.outcome === 'stays-down' || effect.outcome === 'unknown' || effect.blocksDrain));
    const repeated = [...[...against.keys()].slice(0, CHECKED_FAILURES), ...homes];
    return repeated.some((simulation) => counted(again(simulation)).some(isBad)) ? 'failed' : 'passed';
  };
  return new Map(candidates.map((one) => [one, check(one)]));
}

export function fixesFor(
  cluster: Cluster,
  results: readonly Simulated[],
  risks: readonly RiskDraft[],
  options: Options,
): Fix[] {
  const ranked = rank(results, risks);
  const checks = checkFixes(cluster, ranked, options);
  return ranked.map((one) => {
    const { edit: _, patch, ...fix } = one.remedy;
    // A patch that would leave pods pending is not offered.
    const offered = checks.get(one) === 'unschedulable' ? undefined : patch;
    const failures = [...one.against.values()].filter((effects) =>
      effects.some((effect) => isOutage(effect) || effect.blocksDrain),
    ).length;
    return {
      ...fix,
      ...(offered && { patch: offered }),
      ...(checks.get(one) === 'passed' && { simulated: true }),
      failures,
    };
  });
}
