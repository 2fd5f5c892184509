// What becomes of the pods on nodes that fail or are drained.
import type { Duration } from '../findings.ts';
import { type Group, isSeen, type Node, type Pod, type Subject, staysOnNode } from './cluster.ts';
import type { Disruption } from './disruption.ts';
import { type Fate, type Remedy, staysDown, unknown } from './effects.ts';
import { add, append, cached } from './maps.ts';
import { type Doubt, type Obstacle, type Placement, type Placements, place } from './placement.ts';
import { poolOf } from './pools.ts';
import { ADD_ROOM, advice, honorTaints, leaveLostNodes, nameOf } from './remedies.ts';
import { selectsUnseenNamespaces } from './rules.ts';
import { detection, exactly, plus, REATTACH, startOf, TERMINATION, tolerationSeconds } from './timing.ts';
import { volumesOf } from './volumes.ts';
import { deadGates, exemption, type Gate, gatesByBackend, intercepts } from './webhooks.ts';

export interface Circumstances {
  /** The pods that stop. */
  readonly stopped: readonly Pod[];
  /** For a loss: see `taintDelays`. */
  readonly delays?: ReadonlyMap<Node, number>;
  readonly frozen?: Fate | undefined;
  /** For a drain: a budget keeps some of its pods until others have returned. */
  readonly isPaced?: (subject: Subject) => boolean;
}

const OUT_OF_SERVICE = 'until the Node is deleted or tainted out-of-service';

function obstacleFate(group: Group, obstacle: Obstacle, { kind }: Disruption): Fate {
  const { workload } = group;
  const name = nameOf(workload);
  const relax = (what: string) => advice(obstacle, workload, `Add a node for ${name}, or relax its ${what}`);
  switch (obstacle) {
    case 'volume':
      return poolOf(group).nodes.length <= 1 && !JSON.stringify(volumesOf(group).affinity).includes('zone')
        ? staysDown('local-volume', 'its volume is local')
        : staysDown('zonal-volume', 'no other node can reach the zone of its volume');
    case 'no-node':
      return staysDown(
        'taints',
        'every other node is cordoned, not ready or has a taint that it does not tolerate',
        ADD_ROOM,
      );
    case 'node-affinity':
      return staysDown(
        obstacle,
        'no other available node matches its node selector and affinity',
        relax('node affinity'),
      );
    case 'no-room':
      return staysDown(obstacle, 'no other node has room for its requests', ADD_ROOM);
    case 'host-port':
      return staysDown(obstacle, 'its host port is in use on every other node with room', relax('host port'));
    case 'spread':
      return staysDown(obstacle, 'its topology spread allows no other node with room', honorTaints(group));
    default: {
      const note = kind === 'loss' ? ', and pods on a lost node still count' : '';
      return staysDown(obstacle, `pod ${obstacle} allows no other node with room${note}`, relax(`pod ${obstacle}`));
    }
  }
}

const DOUBTS: Readonly<Record<Doubt, Fate>> = {
  order: unknown('placement-order', 'other pods that move may take the last place that it fits', ADD_ROOM),
  preemption: unknown('preemption', 'its place depends on which pods are preempted', ADD_ROOM),
  'same-node': unknown('tolerates-node', 'it tolerates the taints of that node, and may be placed there again'),
};

/** Why the model cannot place the group's pods itself. */
function blindSpot(group: Group): Fate | undefined {
  const { cluster, spec, workload } = group;
  if (workload.controller === 'other')
    return unknown('controller', `its controller, a ${workload.name.kind}, is not modelled`);
  if (spec.schedulerName) return unknown('scheduler', `its scheduler ${spec.schedulerName} is not modelled`);
  if (!isSeen(cluster.recording, 'nodes')) return unknown('not-seen', 'the nodes were not seen');
  return selectsUnseenNamespaces(group)
    ? unknown('not-seen', 'the namespaces in its pod affinity were not seen')
    : undefined;
}

/** Why a pod that has a node may still not return. */
function lastDoubt(group: Group): Fate | undefined {
  const { doubt } = volumesOf(group);
  if (doubt !== undefined) return unknown('volume', doubt);
  if (!isSeen(group.cluster.recording, 'pods'))
    return unknown('not-seen', 'the pods of other namespaces were not seen, so the room on nodes is not known');
  // An ephemeral volume is made anew for the replacement.
  const [feature] = (group.spec.uses ?? []).filter((one) => one !== 'ephemeralVolume');
  return feature && unknown('not-modelled', `its placement depends on ${feature}, which is not modelled`);
}

/** With OrderedReady, a StatefulSet creates a pod only when those before it are ready. */
function waitsForSibling({ workload, spec }: Group): boolean {
  if (workload.controller !== 'stateful' || workload.recorded?.podManagementPolicy === 'Parallel') return false;
  const ordinal = (name: string) => Number(/\d+$/.exec(name)?.[0]);
  return workload.groups.some(({ pods }) =>
    pods.some((pod) => !pod.serving && ordinal(pod.recorded.name) < ordinal(spec.name)),
  );
}

export class Fates {
  /** The pods that stop, by group. */
  readonly stopped = new Map<Group, Pod[]>();
  /** The number of endpoints that each subject loses. */
  readonly losses = new Map<Subject, number>();
  readonly placements: Placements;
  private readonly disruption: Disruption;
  private readonly circumstances: Circumstances;
  private readonly unreplaced = new Map<Group, Fate>();
  private readonly alone = new Map<Group, Fate>();
  private detected: Duration | undefined;
  private closed: Map<Gate, Fate> | undefined;

  constructor(disruption: Disruption, circumstances: Circumstances) {
    this.disruption = disruption;
    this.circumstances = circumstances;
    for (const pod of circumstances.stopped) {
      append(this.stopped, pod.group, pod);
      if (pod.serving) for (const subject of pod.group.subjects) add(this.losses, subject);
    }
    const replaced = new Map<Group, number>();
    for (const [group, pods] of this.stopped) {
      const fate = this.whyUnreplaced(group, pods);
      if (fate !== undefined) this.unreplaced.set(group, fate);
      else replaced.set(group, pods.filter((pod) => disruption.evicted.has(pod)).length);
    }
    this.placements = place(disruption, replaced);
  }

  stops(subject: Subject): boolean {
    return this.losses.get(subject) === subject.serving && !this.circumstances.isPaced?.(subject);
  }

  /** With the webhooks that are down. */
  of(group: Group): Fate {
    this.closed ??= this.closedGates();
    return this.behind(this.closed, group);
  }

  /** The fate of the first of a subject's pods to return. */
  best(subject: Subject, fateOf = (group: Group) => this.of(group)): { group: Group; fate: Fate } {
    const rank = ({ outcome, seconds }: Fate) => seconds?.max ?? (outcome === 'unknown' ? 1e9 : 2e9);
    return subject.groups
      .filter((group) => this.stopped.get(group)?.some(({ serving }) => serving))
      .map((group) => ({ group, fate: fateOf(group) }))
      .reduce((a, b) => (rank(b.fate) < rank(a.fate) ? b : a));
  }

  private whyUnreplaced(group: Group, pods: readonly Pod[]): Fate | undefined {
    const { workload } = group;
    const { kind, evicted } = this.disruption;
    if (staysOnNode(workload)) return staysDown('node-bound', 'its pods belong to their node');
    if (workload.controller === 'none') return staysDown('bare-pod', 'no controller replaces it');
    if (workload.recorded?.nodeName)
      return staysDown(
        'node-name',
        'its template names the node',
        advice('node-name', workload, `Remove nodeName from ${nameOf(workload)}`),
      );
    if (kind === 'drain')
      return waitsForSibling(group)
        ? staysDown('ordered', 'its StatefulSet waits for an earlier pod that is not ready')
        : undefined;
    if (
      workload.controller === 'stateful' &&
      isSeen(group.cluster.recording, 'nodes') &&
      volumesOf(group).affinity.length > 0
    ) {
      const isReachable = poolOf(group).nodes.some((node) => !this.disruption.nodes.has(node));
      if (!isReachable) return obstacleFate(group, 'volume', this.disruption);
    }
    if (workload.controller === 'stateful')
      return staysDown('statefulset', `a StatefulSet does not replace a pod on a lost node ${OUT_OF_SERVICE}`);
    if (this.circumstances.frozen?.outcome === 'stays-down') return this.circumstances.frozen;
    if (pods.some((pod) => evicted.has(pod))) return undefined;
    if (tolerationSeconds(group) === Infinity)
      return staysDown(
        'tolerates-forever',
        'it tolerates an unreachable node without a time limit',
        leaveLostNodes(group),
      );
    return staysDown('eviction-paused', 'Kubernetes evicts nothing while most nodes of a small zone are down');
  }

  private withoutWebhooks(group: Group): Fate {
    return cached(this.alone, group, () => {
      const placement = this.placements.byGroup.get(group);
      const fate =
        this.unreplaced.get(group) ?? blindSpot(group) ?? (placement && this.whyNotRunning(group, placement));
      return (
        fate ?? {
          outcome: 'returns',
          seconds: this.duration(group),
          cause: 'replaced',
          why: 'it is replaced',
          remedies: [],
        }
      );
    });
  }

  private whyNotRunning(group: Group, placement: Placement): Fate | undefined {
    if (placement.placed === 'none') return obstacleFate(group, placement.obstacle, this.disruption);
    // The pod never ends, so the attach/detach controller does not even start its six minutes to a forced detach.
    if (this.disruption.kind === 'loss' && volumesOf(group).exclusive)
      return staysDown('volume-attached', `its volume stays attached to the lost node ${OUT_OF_SERVICE}`);
    return placement.placed === 'maybe' ? DOUBTS[placement.doubt] : (lastDoubt(group) ?? this.circumstances.frozen);
  }

  private duration(group: Group): Duration {
    const { cluster, kind, nodes } = this.disruption;
    const placement = this.placements.byGroup.get(group);
    const preempting = placement && 'preempts' in placement && placement.preempts ? [TERMINATION] : [];
    if (kind === 'drain') {
      const { exclusive } = volumesOf(group);
      const waiting = exclusive || group.workload.controller === 'stateful' ? [TERMINATION] : [];
      return plus(startOf(group), ...waiting, ...(exclusive ? [REATTACH] : []), ...preempting);
    }
    this.detected ??= detection(cluster, nodes);
    const delays = (this.stopped.get(group) ?? []).map(
      ({ node }) => (node && this.circumstances.delays?.get(node)) ?? 0,
    );
    const queued = { min: 0, max: delays.reduce((a, b) => Math.min(a, b)) };
    return plus(this.detected, queued, exactly(tolerationSeconds(group)), startOf(group), ...preempting);
  }

  /** The webhooks that lose all their pods, and when each returns. None is open until a chain of returns proves it. */
  private closedGates(): Map<Gate, Fate> {
    const { cluster } = this.disruption;
    const closed = new Map(deadGates(cluster).map((gate) => [gate, staysDown('webhook', 'it has no ready pod')]));
    const hit = [...this.losses.keys()].flatMap(
      (subject) => (this.stops(subject) && gatesByBackend(cluster).get(subject)) || [],
    );
    for (const gate of hit) closed.set(gate, staysDown('webhook', 'it is down'));
    for (const _round of hit)
      for (const gate of hit)
        closed.set(gate, this.best(gate.backend as Subject, (group) => this.behind(closed, group)).fate);
    return closed;
  }

  private behind(closed: ReadonlyMap<Gate, Fate>, group: Group): Fate {
    let fate = this.withoutWebhooks(group);
    for (const [gate, state] of closed) {
      const match = fate.outcome === 'stays-down' ? 'no' : intercepts(gate, group);
      if (match !== 'no') fate = gated(fate, group, gate, state, match);
    }
    return fate;
  }
}

function gated(fate: Fate, group: Group, gate: Gate, state: Fate, match: 'yes' | 'maybe'): Fate {
  if (state.seconds !== undefined) {
    if (fate.seconds === undefined) return fate;
    const after = plus(state.seconds, startOf(group));
    const min = match === 'yes' ? Math.max(fate.seconds.min, after.min) : fate.seconds.min;
    // The ReplicaSet controller doubles its pause after each rejection, so it may wait as long again.
    const retry = Math.max(0, state.seconds.max - fate.seconds.min);
    return { ...fate, seconds: { min, max: Math.max(fate.seconds.max, after.max + retry) } };
  }
  const isOwn = gate.backend?.groups.includes(group) === true;
  const remedies: readonly Remedy[] = isOwn ? exemption(group.cluster, gate) : state.remedies;
  const cause = isOwn ? 'webhook-deadlock' : 'webhook';
  const whom = isOwn ? 'its own replacement while it is down' : 'its replacement, because the webhook is down';
  return match === 'yes' && state.outcome === 'stays-down'
    ? staysDown(cause, `webhook ${gate.webhook.name} rejects ${whom}`, ...remedies)
    : unknown(cause, `webhook ${gate.webhook.name} may reject ${whom}`, ...remedies);
}
