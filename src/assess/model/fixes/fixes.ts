// Ranks the fixes, and checks the best patches by simulating the failures again on a patched copy of the recording.
import type { Application, Fix, Options } from '../../findings.ts';
import type { Kind, Kinds, RecordedPod, Recording } from '../../recording.ts';
import { buildModel } from '../build.ts';
import { type Cluster, type Group, itemsOf, keyOf, type Node, replicasOf, type Workload } from '../cluster.ts';
import { type Edit, type Effect, idsOf, isOutage, isReached, type Remedy, type RiskDraft, stops } from '../effects.ts';
import { counted, type Simulated, type Simulation, simulate } from '../failures/failures.ts';
import { add, compareText } from '../maps.ts';
import { domainOf, fits, freeResources, NO_PREEMPTION, plainShape, poolOf } from '../scheduler/pools.ts';
import { Rules } from '../scheduler/rules.ts';

/** Checking needs a second index of the cluster, so only the best fixes are checked, all at once. */
const CHECKED_FIXES = 20;
const CHECKED_FAILURES = 8;

interface Ranked {
  readonly remedy: Remedy;
  /** The impacts that the fix addresses, by failure. */
  readonly against: Map<Simulated, Effect[]>;
  score: number;
}

/**
 * The IDs of fixes, in the order of the rows on the report's first screen. The fixes of critical risks come right after
 * those of the first row.
 */
function screenOrder(
  applications: readonly Application[],
  results: readonly Simulated[],
  risks: readonly RiskDraft[],
): string[] {
  const rows = applications.filter(({ accepted }) => accepted === undefined);
  const outages = rows.filter((one) => isReached(one) && !one.minor && (one.down || stops(one)));
  const [first = [], ...next] = outages.map(({ down, weakest, fixes }) => (down ? fixes : (weakest?.fixes ?? [])));
  const urgent = risks.filter(({ severity, code }) => severity === 'critical' && code !== 'already-down');
  const coldStart = results.flatMap((one) => (one.kind === 'cold-start' ? counted(one).filter(isOutage) : []));
  const down = risks.filter(({ code, subject }) => code === 'already-down' && subject?.kind === 'Service');
  const rest = [
    outages,
    rows.filter((one) => one.kind === 'cluster' && stops(one)),
    { fixes: idsOf([...down, ...coldStart]) },
    rows.filter((one) => isReached(one) && !one.minor),
    rows,
  ];
  return [...new Set([first, idsOf(urgent), ...next, ...rest.flat().map(({ fixes }) => fixes)].flat())];
}

function rank(results: readonly Simulated[], risks: readonly RiskDraft[], order: readonly string[]): Ranked[] {
  const all = new Map<string, Ranked>();
  const entry = (remedy: Remedy) =>
    all.getOrInsertComputed(remedy.id, () => ({ remedy, against: new Map(), score: 0 }));
  for (const result of results) {
    for (const effect of result.effects) {
      for (const ranked of new Set(effect.remedies.map(entry))) {
        if (effect.accepted !== undefined) continue;
        ranked.score += isOutage(effect) ? 3 : effect.blocksDrain ? 1 : 0.1;
        ranked.against.getOrInsertComputed(result, () => []).push(effect);
      }
    }
  }
  for (const { remedies, severity } of risks)
    for (const remedy of remedies) entry(remedy).score += severity === 'critical' ? 30 : 0.5;
  const byScore = [...all.values()].sort((a, b) => b.score - a.score || compareText(a.remedy.id, b.remedy.id));
  return [...new Set([...order.flatMap((id) => all.get(id) ?? []), ...byScore])];
}

/** Nodes for the new pods of a rollout. Undefined if they do not fit beside the old pods, which go in any order. */
function rollOut(
  workload: Workload,
  spreadOver: string | undefined,
  taken: Map<Node, Map<string, number>>,
): Node[] | undefined {
  const group = workload.groups[0] as Group;
  const { cluster } = group;
  const shape = plainShape(group);
  const key = spreadOver ?? group.spec.spread?.find((one) => one.whenUnsatisfiable === 'DoNotSchedule')?.topologyKey;
  const old = workload.groups.flatMap(({ pods }) => pods);
  const homes = new Set(old.flatMap(({ node }) => node ?? []));
  const rules = new Rules({ cluster, kind: 'drain', nodes: homes, evicted: new Set(old) })
    .of(group)
    .filter(({ kind }) => kind !== 'spread');
  const free = (node: Node) => taken.getOrInsertComputed(node, () => new Map(freeResources(node, NO_PREEMPTION)));
  const take = (node: Node, sign: number) => {
    for (const [resource, amount] of shape.requests) add(free(node), resource, -sign * amount);
  };
  const chosen: Node[] = [];
  const isFeasible = (node: Node) =>
    fits(free(node), shape) &&
    rules.every((rule) => {
      const domain = domainOf(node, rule.key);
      const repelsItself = rule.kind !== 'affinity' && rule.groups.has(group);
      return rule.allows(domain) && !(repelsItself && chosen.some((other) => domainOf(other, rule.key) === domain));
    });
  const wanted = Math.max(spreadOver === undefined ? 1 : 2, replicasOf(workload));
  const domains = key === undefined ? [poolOf(group)] : [...poolOf(group).split(key).values()];
  // Each round adds one pod to each domain. With maxSkew 1, a full domain prevents the next round.
  for (let isComplete = true; isComplete && chosen.length < wanted;) {
    for (const { nodes } of domains) {
      if (chosen.length === wanted) break;
      const node = nodes.find(isFeasible);
      if (node === undefined) isComplete = false;
      else take(chosen[chosen.push(node) - 1] as Node, 1);
    }
  }
  for (const node of chosen.length === wanted ? old.flatMap((pod) => pod.node ?? []) : chosen) take(node, -1);
  return chosen.length === wanted ? chosen : undefined;
}

/** By edit: the nodes of the new pods, if they fit after the edits before it. */
type Rollouts = ReadonlyMap<Edit | undefined, Node[] | undefined>;

function rolloutsOf(remedies: readonly Remedy[]): Rollouts {
  const taken = new Map<Node, Map<string, number>>();
  // Drafts are not applied, so they take no room.
  const edits = remedies.flatMap(({ edit, patch }) => (patch && edit && 'workload' in edit ? edit : []));
  return new Map(edits.map((edit) => [edit, rollOut(edit.workload, edit.spreadOver, taken)]));
}

function edited(cluster: Cluster, edits: readonly Edit[], moved: Rollouts): Recording {
  const replaced = new Map<unknown, readonly unknown[]>();
  for (const edit of edits) {
    if (!('workload' in edit)) {
      replaced.set('budget' in edit ? edit.budget : edit.webhook, [edit.to]);
      continue;
    }
    const { workload, spreadOver } = edit;
    const pods = workload.groups.flatMap((group) => group.pods.map(({ recorded }) => recorded));
    const nodes = moved.get(edit) ?? [];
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
  return { ...recording, objects };
}

/** A fix passes if it removes its impacts, both in the original failures and when the pods' new nodes fail. */
function passing(cluster: Cluster, best: readonly Ranked[], moved: Rollouts, options: Options): Ranked[] {
  const candidates = best.filter(({ against }) => against.size > 0).slice(0, CHECKED_FIXES);
  if (candidates.length === 0) return [];
  const recording = edited(
    cluster,
    candidates.map(({ remedy }) => remedy.edit as Edit),
    moved,
  );
  const fixed = buildModel(recording);
  const results = new Map<string, Simulated>();
  const again = ({ kind, loss }: Simulation) =>
    results.getOrInsertComputed(JSON.stringify([kind, loss]), () => simulate(fixed, { kind, loss }, options));
  const passes = ({ remedy, against }: Ranked): boolean => {
    const edit = remedy.edit as Edit;
    const mustServe = 'workload' in edit && edit.spreadOver !== undefined;
    const homes = ((mustServe && moved.get(edit)) || [])
      .slice(0, CHECKED_FAILURES)
      .flatMap(({ name }) => (['node', 'drain'] as const).map((kind) => ({ kind, loss: { nodes: [name] } })));
    const id = ({ subject }: Effect) => `${subject.kind}/${keyOf(subject)}`;
    const subjects = new Set([...against.values()].flat().map(id));
    const isBad = (effect: Effect) =>
      effect.remedies.some((one) => one.id === remedy.id) ||
      (subjects.has(id(effect)) &&
        (mustServe
          ? isOutage(effect)
          : effect.outcome === 'stays-down' || effect.outcome === 'unknown' || effect.blocksDrain));
    const repeated = [...[...against.keys()].slice(0, CHECKED_FAILURES), ...homes];
    return !repeated.some((simulation) => counted(again(simulation)).some(isBad));
  };
  return candidates.filter(passes);
}

export function fixesFor(
  cluster: Cluster,
  results: readonly Simulated[],
  risks: readonly RiskDraft[],
  applications: readonly Application[],
  options: Options,
): Fix[] {
  const ranked = rank(results, risks, screenOrder(applications, results, risks));
  const moved = rolloutsOf(ranked.map(({ remedy }) => remedy));
  const stalls = ({ edit }: Remedy) => moved.has(edit) && moved.get(edit) === undefined;
  const passed = passing(
    cluster,
    ranked.filter(({ remedy }) => remedy.patch && !stalls(remedy)),
    moved,
    options,
  );
  return ranked.map((one) => {
    const { edit: _, patch, ...fix } = one.remedy;
    const note = 'The new pods may not fit beside the old ones, and the rollout would stall: add capacity first.';
    const helped = [...one.against].filter(([, effects]) =>
      effects.some((effect) => isOutage(effect) || effect.blocksDrain),
    );
    const drains = helped.filter(([{ kind }]) => kind === 'drain').length;
    return {
      ...fix,
      ...(stalls(one.remedy) ? { draft: patch, note } : patch && { patch }),
      ...(passed.includes(one) && { simulated: true }),
      failures: helped.length - drains,
      drains,
    };
  });
}
