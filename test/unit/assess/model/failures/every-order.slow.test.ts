// The model's proofs against a search through every order of the pods and every node that the scheduler may choose.
// The filters here are written again, without an index. test/assess/scheduler.test.ts has the real scheduler.
import { expect, it } from 'vitest';
import { meets, meetsTerms, requirementsOf, tolerates } from '../../../../../src/assess/model/scheduler/selectors.ts';
import type { PodAffinityTerm, RecordedNode, RecordedPod } from '../../../../../src/assess/recording.ts';
import { type Case, randomCase, verdicts } from '../../../../helpers/assess/random-cases.ts';
import { ZONE } from '../../../../helpers/assess/recordings.ts';

const CASES = Number(process.env.CASES || 1500);
const MOST_EVICTED = 5;

interface Running {
  readonly pod: RecordedPod;
  readonly node: RecordedNode;
  readonly terminating?: boolean;
}

const selects = (term: PodAffinityTerm, owner: RecordedPod, other: RecordedPod) =>
  (term.namespaceSelector !== undefined || owner.namespace === other.namespace) &&
  meets(other.labels, requirementsOf(term.labelSelector ?? {}));
const together = (key: string, a: RecordedNode, b: RecordedNode) =>
  a.labels[key] !== undefined && a.labels[key] === b.labels[key];
const isSelected = (pod: RecordedPod, node: RecordedNode) =>
  meets(node.labels, requirementsOf({ matchLabels: pod.nodeSelector })) &&
  (!pod.nodeAffinity || meetsTerms(node, pod.nodeAffinity));

function spreadAllows(
  pod: RecordedPod,
  node: RecordedNode,
  nodes: readonly RecordedNode[],
  running: readonly Running[],
): boolean {
  const hard = (pod.spread ?? []).filter(({ whenUnsatisfiable }) => whenUnsatisfiable === 'DoNotSchedule');
  return hard.every(
    ({ topologyKey, labelSelector = {}, maxSkew, minDomains = 1, nodeAffinityPolicy, nodeTaintsPolicy }) => {
      const matches = (other: RecordedPod) =>
        other.namespace === pod.namespace && meets(other.labels, requirementsOf(labelSelector));
      const counts = new Map<string | undefined, number>();
      for (const one of nodes) {
        if (hard.some((constraint) => one.labels[constraint.topologyKey] === undefined)) continue;
        if (nodeAffinityPolicy !== 'Ignore' && !isSelected(pod, one)) continue;
        if (nodeTaintsPolicy === 'Honor' && !tolerates(one.taints ?? [], pod.tolerations)) continue;
        const here = running.filter((other) => other.node === one && !other.terminating && matches(other.pod)).length;
        counts.set(one.labels[topologyKey], (counts.get(one.labels[topologyKey]) ?? 0) + here);
      }
      const least = counts.size < minDomains ? 0 : Math.min(...counts.values());
      const domain = node.labels[topologyKey];
      return domain !== undefined && (counts.get(domain) ?? 0) + Number(matches(pod)) - least <= maxSkew;
    },
  );
}

function neighboursAllow(pod: RecordedPod, node: RecordedNode, running: readonly Running[]): boolean {
  const repels = (a: Running, b: Running) =>
    a.pod.podAntiAffinity?.some((term) => selects(term, a.pod, b.pod) && together(term.topologyKey, a.node, b.node));
  if (running.some((other) => repels({ pod, node }, other) || repels(other, { pod, node }))) return false;
  const terms = pod.podAffinity ?? [];
  const isWanted = (other: RecordedPod) => terms.every((term) => selects(term, pod, other));
  const wanted = running.filter(
    (other) => isWanted(other.pod) && terms.some(({ topologyKey }) => other.node.labels[topologyKey]),
  );
  if (terms.some(({ topologyKey }) => node.labels[topologyKey] === undefined)) return false;
  return (
    (wanted.length === 0 && isWanted(pod)) ||
    terms.every(({ topologyKey }) => wanted.some((other) => together(topologyKey, node, other.node)))
  );
}

function nodeAllows({ builder }: Case, pod: RecordedPod, node: RecordedNode, running: readonly Running[]): boolean {
  const here = running.filter((other) => other.node === node).map((other) => other.pod);
  const hasRoom = Object.entries(pod.requests ?? {}).every(
    ([resource, amount]) =>
      amount === 0 ||
      here.reduce((sum, other) => sum + (other.requests?.[resource] ?? 0), amount) <= (node.allocatable[resource] ?? 0),
  );
  const clashes = pod.hostPorts?.some((a) =>
    here.some((other) =>
      other.hostPorts?.some(
        (b) => a.port === b.port && a.protocol === b.protocol && (!a.hostIP || !b.hostIP || a.hostIP === b.hostIP),
      ),
    ),
  );
  const volume = builder.items('volumes').find(({ name }) => pod.claims?.includes(name));
  const zone = node.labels[ZONE];
  const reaches =
    (!volume?.nodeAffinity || meetsTerms(node, volume.nodeAffinity)) &&
    (!zone || (volume?.labels?.[ZONE]?.split('__').includes(zone) ?? true));
  return (
    !node.unschedulable &&
    hasRoom &&
    here.length < (node.allocatable.pods ?? 0) &&
    !clashes &&
    reaches &&
    isSelected(pod, node) &&
    tolerates(node.taints ?? [], pod.tolerations)
  );
}

/** For each workload, the fewest and the most pods that are placed once no pending pod fits anywhere. */
function search(one: Case): Map<string, { fewest: number; most: number }> {
  const nodes = one.builder.items('nodes').map((node) => {
    const isOff = one.nodes.includes(node.name);
    return { ...node, taints: [...(node.taints ?? []), ...(isOff ? [{ key: 'off', effect: 'NoSchedule' }] : [])] };
  });
  const before = one.builder.items('pods').flatMap((pod) => {
    const terminating = one.evicted.includes(pod);
    return terminating && one.kind === 'drain'
      ? []
      : [{ pod, node: nodes.find(({ name }) => name === pod.node) as RecordedNode, terminating }];
  });
  const ranges = new Map(one.evicted.map(({ labels }) => [labels.app ?? '', { fewest: Infinity, most: 0 }]));
  const seen = new Set<string>();
  const visit = (placed: readonly Running[]) => {
    const state = placed
      .map(({ pod, node }) => `${pod.labels.app} ${node.name}`)
      .sort()
      .join();
    if (seen.has(state)) return;
    seen.add(state);
    const running = [...before, ...placed];
    const moves = one.evicted
      .filter((pod) => !placed.some((other) => other.pod === pod))
      .flatMap((pod) => nodes.map((node) => ({ pod, node })))
      .filter(
        ({ pod, node }) =>
          nodeAllows(one, pod, node, running) &&
          neighboursAllow(pod, node, running) &&
          spreadAllows(pod, node, nodes, running),
      );
    for (const move of moves) visit([...placed, move]);
    for (const [app, range] of moves.length === 0 ? ranges : []) {
      const { length } = placed.filter(({ pod }) => pod.labels.app === app);
      Object.assign(range, { fewest: Math.min(range.fewest, length), most: Math.max(range.most, length) });
    }
  };
  visit([]);
  return ranges;
}

it('"returns" holds in every order, "does not return" too, and most certain returns are recognised', () => {
  const wrong: string[] = [];
  const certain = { found: 0, missed: 0 };
  for (let seed = 1; seed <= CASES; seed++) {
    const one = randomCase(seed, { priorities: false });
    if (one.evicted.length > MOST_EVICTED) continue;
    const ranges = search(one);
    for (const [app, verdict] of verdicts(one, one.builder.recording)) {
      const { fewest = 0, most = 0 } = ranges.get(app) ?? {};
      const pods = one.evicted.filter(({ labels }) => labels.app === app).length;
      const holds = { all: fewest === pods, some: fewest > 0, maybe: true, none: most === 0 }[verdict];
      if (!holds) wrong.push(`seed ${seed} ${app}: ${verdict}, but ${fewest} to ${most} of ${pods} are placed`);
      if (fewest > 0) certain[verdict === 'maybe' ? 'missed' : 'found']++;
    }
  }
  expect(wrong).toEqual([]);
  expect(certain.found).toBeGreaterThan(CASES / 2);
  expect(certain.missed / certain.found).toBeLessThan(0.1);
});
