// Whether and when the pods of lost or drained nodes return.

import type { Duration } from '../findings.ts';
import { withNewNodes } from './cloud.ts';
import {
  type Group,
  isSeen,
  knowsNodes,
  type Node,
  type Pod,
  type Subject,
  servingPods,
  staysOnNode,
} from './cluster.ts';
import { type Forecast, lateness, type Remedy, staysDown, unknown } from './effects.ts';
import type { Disruption } from './failures/disruption.ts';
import { awaitsFence, fenceDelay, fencedAfter, uncoveredRemark } from './fencing.ts';
import { ADD_CAPACITY, ADD_NODES, advice, honorTaints, leaveLostNodes, nameOf } from './fixes/remedies.ts';
import { add, append } from './maps.ts';
import { type FailedFilter, type Placement, type Placements, place, type Uncertainty } from './scheduler/placement.ts';
import { type Pool, poolOf } from './scheduler/pools.ts';
import { selectsUnseenNamespaces } from './scheduler/rules.ts';
import { volumesOf } from './scheduler/volumes.ts';
import { NEVER_STARTS, withStartNeeds } from './start.ts';
import { detection, exactly, plus, REATTACH, startOf, TERMINATION, tolerationSeconds } from './timing.ts';
import {
  exemption,
  intercepts,
  leaseWebhooks,
  type PodWebhook,
  unavailableWebhooks,
  webhooksByService,
  withoutLeases,
} from './webhooks.ts';

export interface Conditions {
  /** The pods that stop. */
  readonly stopped: readonly Pod[];
  /** For a loss: see `taintDelays`. */
  readonly delays?: ReadonlyMap<Node, number>;
  readonly noReplacement?: Forecast | undefined;
  /** For a drain: how many of the subject's pods its PodDisruptionBudgets keep until others have returned. */
  readonly keptByBudget?: (subject: Subject) => number;
}

const OUT_OF_SERVICE = 'until the Node is deleted or tainted out-of-service';

function staysAttached(disruption: Disruption): Forecast {
  const why = `its volume stays attached to the lost node ${OUT_OF_SERVICE}${uncoveredRemark(disruption)}`;
  return staysDown('volume-attached', why);
}

function unschedulable(group: Group, filter: FailedFilter, { kind }: Disruption): Forecast {
  const { workload } = group;
  const name = nameOf(workload);
  const relax = (what: string) => advice(filter, workload, `Add a node for ${name}, or relax its ${what}`);
  switch (filter) {
    case 'volume':
      return volumesOf(group).zonal
        ? staysDown('zonal-volume', 'no other node is available in the zone of its volume')
        : staysDown('local-volume', 'its volume is local');
    case 'no-node':
      return staysDown(
        'taints',
        'every other node is cordoned, not ready or has a taint that it does not tolerate',
        ADD_NODES,
      );
    case 'node-affinity':
      return staysDown(
        filter,
        'no other available node matches its node selector and affinity',
        relax('node affinity'),
      );
    case 'insufficient-resources':
      return staysDown(filter, 'no other node has enough free resources for its requests', ADD_CAPACITY);
    case 'host-port':
      return staysDown(filter, 'its host port is in use on every other node that fits it', relax('host port'));
    case 'spread':
      return staysDown(filter, 'its topology spread allows no other node that fits it', honorTaints(group));
    default: {
      const note = kind === 'loss' ? ', and pods on a lost node still count' : '';
      return staysDown(
        filter,
        `pod ${filter} allows no other node that fits it${note}`,
        advice(filter, workload, `Make the pod ${filter} of ${name} preferred, not required`),
      );
    }
  }
}

const UNCERTAIN: Readonly<Record<Uncertainty, Forecast>> = {
  order: unknown(
    'placement-order',
    'other evicted pods may be scheduled first and take the last node that fits it',
    ADD_CAPACITY,
  ),
  preemption: unknown('preemption', 'whether it is scheduled depends on which pods are preempted', ADD_CAPACITY),
  'same-node': unknown('tolerates-node', 'it tolerates the taints of that node, and may be placed there again'),
};

/** Why the model cannot simulate the scheduling of the group's pods. */
function whyNotSimulated(group: Group): Forecast | undefined {
  const { cluster, spec, workload } = group;
  if (workload.controller === 'other' || (workload.controller === 'job' && workload.name.kind !== 'Job'))
    return unknown(
      spec.transient ? 'instance' : 'controller',
      `its controller, a ${workload.name.kind}, is not modelled`,
    );
  if (spec.schedulerName) return unknown('scheduler', `its scheduler ${spec.schedulerName} is not modelled`);
  if (!knowsNodes(cluster)) return unknown('not-seen', 'the nodes were not seen');
  return selectsUnseenNamespaces(group)
    ? unknown('not-seen', 'the namespaces in its pod affinity were not seen')
    : undefined;
}

/** Why a replacement that passes the modelled filters may still not run. */
function whyUncertain(group: Group): Forecast | undefined {
  const { uncertainty } = volumesOf(group);
  if (uncertainty !== undefined) return unknown('volume', uncertainty);
  if (group.spec.storage?.includes('hostPath'))
    return unknown('host-path', 'its data is in a hostPath and stays behind, so it starts empty on another node');
  if (!isSeen(group.cluster.recording, 'pods'))
    return unknown(
      'not-seen',
      'the pods of other namespaces were not seen, so the free resources of nodes are not known',
    );
  // The replacement gets a new ephemeral volume.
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

export class Forecasts {
  /** The pods that stop, by group. */
  readonly stopped = new Map<Group, Pod[]>();
  /** The number of endpoints that each subject loses. */
  readonly losses = new Map<Subject, number>();
  readonly placements: Placements;
  /** Set if a webhook that is down stops the control plane. */
  readonly withoutLeases: Forecast | undefined;
  /** Set if lost pods are not replaced, or may not be. */
  readonly noReplacement: Forecast | undefined;
  readonly disruption: Disruption;
  private readonly conditions: Conditions;
  private readonly unreplaced = new Map<Group, Forecast>();
  private readonly ignoringWebhooks = new Map<Group, Forecast>();
  private readonly complete = new Map<Group, Forecast>();
  private readonly surviving = new Map<Pool, boolean>();
  private detected: Duration | undefined;
  private unavailable: Map<PodWebhook, Forecast> | undefined;

  constructor(disruption: Disruption, conditions: Conditions) {
    this.disruption = disruption;
    this.conditions = conditions;
    for (const pod of conditions.stopped) {
      append(this.stopped, pod.group, pod);
      if (pod.serving) for (const subject of pod.group.subjects) add(this.losses, subject);
    }
    const isLoss = disruption.kind === 'loss';
    const hook = leaseWebhooks(disruption.cluster).find(
      ({ backend, webhook }) => backend && this.stops(backend) && (isLoss || webhook.failurePolicy !== 'Ignore'),
    );
    this.withoutLeases = hook && withoutLeases(disruption.cluster, hook, isLoss);
    this.noReplacement = conditions.noReplacement ?? this.withoutLeases;
    const replaced = new Map<Group, number>();
    for (const [group, pods] of this.stopped) {
      const forecast = this.whyUnreplaced(group, pods);
      if (forecast !== undefined) this.unreplaced.set(group, forecast);
      else replaced.set(group, pods.filter((pod) => disruption.evicted.has(pod)).length);
    }
    this.placements = place(disruption, replaced);
  }

  stops(subject: Subject): boolean {
    return this.losses.has(subject) && this.left(subject) === 0;
  }

  /** The fewest ready pods that the subject has at any moment. */
  left(subject: Subject): number {
    return subject.serving - (this.losses.get(subject) ?? 0) + (this.conditions.keptByBudget?.(subject) ?? 0);
  }

  /** Whether a ready pod of these groups is not stopped. */
  spares(groups: readonly Group[]): boolean {
    return servingPods(groups).some((pod) => !this.stopped.get(pod.group)?.includes(pod));
  }

  /** The group's forecast, including webhooks that reject its replacements and what they need to start. */
  of(group: Group): Forecast {
    this.unavailable ??= this.webhooksDown();
    const { unavailable, complete } = this;
    return complete.getOrInsertComputed(group, () => {
      // Pods that need each other to start find this entry.
      complete.set(group, NEVER_STARTS);
      return withStartNeeds(this.withWebhooks(unavailable, group), group, this);
    });
  }

  /** The forecast for the first of a subject's pods to return. */
  best(
    subject: Pick<Subject, 'groups'>,
    forecastOf = (group: Group) => this.of(group),
  ): { group: Group; forecast: Forecast } {
    return subject.groups
      .filter((group) => this.stopped.get(group)?.some(({ serving }) => serving))
      .map((group) => ({ group, forecast: forecastOf(group) }))
      .reduce((a, b) => (lateness(b.forecast) < lateness(a.forecast) ? b : a));
  }

  private whyUnreplaced(group: Group, pods: readonly Pod[]): Forecast | undefined {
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
      (workload.controller === 'stateful' || awaitsFence(group)) &&
      isSeen(group.cluster.recording, 'nodes') &&
      volumesOf(group).affinity.length > 0
    ) {
      const isReachable = this.surviving.getOrInsertComputed(poolOf(group), () =>
        poolOf(group).nodes.some((node) => !this.disruption.nodes.has(node)),
      );
      if (!isReachable) return unschedulable(group, 'volume', this.disruption);
    }
    if (this.noReplacement?.outcome === 'stays-down') return this.noReplacement;
    if (workload.controller === 'stateful' && !fenceDelay(this.disruption, group))
      return staysDown(
        'statefulset',
        `a StatefulSet does not replace a pod on a lost node ${OUT_OF_SERVICE}${uncoveredRemark(this.disruption)}`,
      );
    if (pods.some((pod) => evicted.has(pod))) return undefined;
    if (awaitsFence(group))
      return volumesOf(group).exclusive
        ? staysAttached(this.disruption)
        : staysDown(
            'sole-writer',
            `it alone may write its volume, so it is not replaced ${OUT_OF_SERVICE}${uncoveredRemark(this.disruption)}`,
          );
    if (tolerationSeconds(group) === Infinity)
      return staysDown(
        'tolerates-forever',
        'it tolerates an unreachable node without a time limit',
        leaveLostNodes(group),
      );
    return staysDown(
      'eviction-paused',
      'Kubernetes evicts nothing while all workers, or most nodes of a small zone, are down',
    );
  }

  private withoutWebhooks(group: Group): Forecast {
    const forecast = this.withPresentNodes(group);
    if (forecast.outcome === 'returns') return forecast;
    const survives = (groups: readonly Group[]) =>
      this.spares(groups) ||
      groups.some((one) => this.stopped.has(one) && this.withPresentNodes(one).outcome === 'returns');
    return withNewNodes(forecast, { group, home: this.stopped.get(group)?.[0]?.node }, this.disruption, survives);
  }

  private withPresentNodes(group: Group): Forecast {
    return this.ignoringWebhooks.getOrInsertComputed(group, () => {
      const placement = this.placements.byGroup.get(group);
      const forecast =
        this.unreplaced.get(group) ?? whyNotSimulated(group) ?? (placement && this.whyNotRunning(group, placement));
      return (
        forecast ?? {
          outcome: 'returns',
          seconds: this.duration(group),
          cause: 'replaced',
          why: 'it is replaced',
          remedies: [],
        }
      );
    });
  }

  private whyNotRunning(group: Group, placement: Placement): Forecast | undefined {
    if (placement.placed === 'none') return unschedulable(group, placement.filter, this.disruption);
    // The old pod stays Terminating, so the attach/detach controller's six-minute timeout never starts.
    if (this.disruption.kind === 'loss' && volumesOf(group).exclusive && !fenceDelay(this.disruption, group))
      return staysAttached(this.disruption);
    return placement.placed === 'maybe'
      ? UNCERTAIN[placement.uncertainty]
      : (whyUncertain(group) ?? this.noReplacement);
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
    const fence = fenceDelay(this.disruption, group);
    if (fence) return plus(fencedAfter(this.detected, fence), startOf(group), ...preempting);
    const delays = (this.stopped.get(group) ?? []).map(({ node }) => (node && this.conditions.delays?.get(node)) ?? 0);
    const queued = { min: 0, max: delays.reduce((a, b) => Math.min(a, b)) };
    return plus(this.detected, queued, exactly(tolerationSeconds(group)), startOf(group), ...preempting);
  }

  /** The webhooks that lose all their pods, and when each returns. Webhooks that reject each other stay down. */
  private webhooksDown(): Map<PodWebhook, Forecast> {
    const { cluster } = this.disruption;
    const unavailable = new Map(
      unavailableWebhooks(cluster).map((hook) => [hook, staysDown('webhook', 'it has no ready pod')]),
    );
    const hit = [...this.losses.keys()].flatMap(
      (subject) => (this.stops(subject) && webhooksByService(cluster).get(subject)) || [],
    );
    for (const hook of hit) unavailable.set(hook, staysDown('webhook', 'it is down'));
    for (const _round of hit)
      for (const hook of hit)
        unavailable.set(
          hook,
          this.best(hook.backend as Subject, (group) => this.withWebhooks(unavailable, group)).forecast,
        );
    return unavailable;
  }

  private withWebhooks(unavailable: ReadonlyMap<PodWebhook, Forecast>, group: Group): Forecast {
    let forecast = this.withoutWebhooks(group);
    for (const [hook, state] of unavailable) {
      const match = forecast.outcome === 'stays-down' ? 'no' : intercepts(hook, group);
      if (match !== 'no') forecast = withWebhookDown(forecast, group, hook, state, match);
    }
    return forecast;
  }
}

function withWebhookDown(
  forecast: Forecast,
  group: Group,
  hook: PodWebhook,
  state: Forecast,
  match: 'yes' | 'maybe',
): Forecast {
  if (state.seconds !== undefined) {
    if (forecast.seconds === undefined) return forecast;
    const after = plus(state.seconds, startOf(group));
    const min = match === 'yes' ? Math.max(forecast.seconds.min, after.min) : forecast.seconds.min;
    // The ReplicaSet controller backs off exponentially, which can double the time that it was rejected.
    const retry = Math.max(0, state.seconds.max - forecast.seconds.min);
    return { ...forecast, seconds: { min, max: Math.max(forecast.seconds.max, after.max + retry) } };
  }
  const isOwn = hook.backend?.groups.includes(group) === true;
  const remedies: readonly Remedy[] = isOwn ? exemption(group.cluster, hook) : state.remedies;
  const cause = isOwn ? 'webhook-deadlock' : 'webhook';
  const whom = isOwn ? 'its own replacement while it is down' : 'its replacement, because the webhook is down';
  return match === 'yes' && state.outcome === 'stays-down'
    ? staysDown(cause, `webhook ${hook.webhook.name} rejects ${whom}`, ...remedies)
    : unknown(cause, `webhook ${hook.webhook.name} may reject ${whom}`, ...remedies);
}
