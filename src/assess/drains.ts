// What drains do to Services and workloads, for plans and `quorate node drain`.

import type { KubeClient } from '../cluster/kube/client.ts';
import type { Context } from '../core/context.ts';
import { messageOf } from '../core/errors.ts';
import { escapeControlCharacters } from '../core/terminal/escape.ts';
import { count } from '../core/terminal/format.ts';
import { firstLine } from '../core/text.ts';
import { scaledTimeout } from '../core/time/time-factor.ts';
import { throwIfAborted } from '../core/time/wait.ts';
import { recordCluster } from './collect/record.ts';
import type { Impact } from './findings.ts';
import { buildModel } from './model/build.ts';
import { type Cluster, servingPods } from './model/cluster.ts';
import { scenarioOf, simulate } from './model/failures/failures.ts';
import { memberSetOf, neededBy } from './model/patterns.ts';
import { poolOf } from './model/scheduler/pools.ts';
import { withUnpinned } from './pinned-pods.ts';
import type { Recording } from './recording.ts';
import { isOutage, listOf, objectName, outcomeOf, reasonOf } from './report/words.ts';

/** All texts are safe for a terminal. */
export interface DrainForecast {
  /** The Services that lose all their endpoints, as `namespace/name`. */
  readonly interrupts: readonly { readonly service: string; readonly text: string }[];
  /** Workloads without a Service that stop, and sets that lose their majority. */
  readonly outages: readonly string[];
  /** PodDisruptionBudgets that never let the drain end. */
  readonly blockers: readonly string[];
  /** A warning, if the Services could not be checked. It does not name the node. */
  readonly unknown?: string;
}

const DEADLINE_MS = 30_000;
const NAMED = 8;
/** Nothing waits for Jobs, and plans already name pods without a controller. */
const NOT_WORKLOADS = /^(Service|Job|CronJob|Pod)$/;

/** A plan has one client, so all its drains share one recording. */
const clusters = new WeakMap<KubeClient, Promise<Cluster>>();

/** Throws unless it has the nodes, the pods and the Services. */
export async function readRecording(ctx: Context, kube: KubeClient): Promise<Recording> {
  using timeout = scaledTimeout(DEADLINE_MS);
  const own = { ...ctx, signal: AbortSignal.any([ctx.signal, timeout.signal]) };
  const recording = await recordCluster(own, async () => kube);
  for (const kind of ['nodes', 'pods', 'services'] as const) {
    const listed = recording.objects[kind];
    if (!listed?.seen) throw new Error(`could not list ${kind}: ${listed?.detail}`);
  }
  return recording;
}

export interface DrainConditions {
  /** The drain evicts a workload's last ready pod only once another runs. */
  readonly isPaced?: boolean;
  /** Nodes that stay drained meanwhile. */
  readonly others?: readonly string[];
  /** PersistentVolumes that move with their pods. */
  readonly moving?: readonly string[];
}

/** With the pods where they are. Throws only ABORTED. */
export async function forecastDrain(
  ctx: Context,
  kube: KubeClient,
  node: string,
  { isPaced = false, others = [], moving = [] }: DrainConditions = {},
): Promise<DrainForecast> {
  const reading = clusters.get(kube) ?? readRecording(ctx, kube).then(buildModel);
  clusters.set(kube, reading);
  try {
    const present = await reading;
    const cluster = moving.length === 0 ? present : buildModel(withUnpinned(present.recording, moving));
    // A machine without a Node has no pods to evict.
    if (!cluster.nodes.has(node)) return forecastOf([], []);
    const scenario = scenarioOf(cluster, simulate(cluster, { kind: 'drain', loss: { nodes: [node] } }, {}));
    // lostMajorities knows of the pacing, and of the other nodes.
    const impacts = scenario.impacts.filter(
      (impact) => impact.cause !== 'quorum' && !(isPaced && isAvoidedByPacing(cluster, impact)),
    );
    return escapeControlCharacters(forecastOf(impacts, lostMajorities(cluster, node, others, isPaced)));
  } catch (error) {
    throwIfAborted(ctx);
    const unknown = `it is unknown which Services the drains interrupt: ${firstLine(messageOf(error))}`;
    return escapeControlCharacters({ interrupts: [], outages: [], blockers: [], unknown });
  }
}

/** The replacements can run elsewhere, and the subject has a workload with several ready pods. */
function isAvoidedByPacing({ subjects }: Cluster, { cause, subject }: Impact): boolean {
  const groups = cause === 'all-replicas' ? subjects.find(({ name }) => name === subject)?.groups : undefined;
  return (
    groups?.some(({ workload }) => servingPods(workload.groups).length > 1 && workload.accepted === undefined) ?? false
  );
}

/** Sets that have a majority, and lose it: pods are not ready, or cannot run anywhere else meanwhile. */
function lostMajorities(cluster: Cluster, node: string, others: readonly string[], isPaced: boolean): string[] {
  const gone = [node, ...others];
  const here = (cluster.nodes.get(node)?.pods ?? []).flatMap(
    ({ serving, group }) => (serving && memberSetOf(group)) || [],
  );
  return [...new Set(here)].flatMap((set) => {
    const [{ size, groups, name }, needed] = [set, neededBy(set)];
    if (needed < 2 || size < 3 || groups[0]?.workload.accepted !== undefined) return [];
    const ready = servingPods(groups);
    const leaving = ready.filter((pod) => gone.includes(pod.node?.name ?? ''));
    const pinned = leaving.filter(({ group }) => poolOf(group).nodes.every((one) => gone.includes(one.name)));
    const left = ready.length - (isPaced ? Math.max(1, pinned.length) : leaving.length);
    const text = `${objectName(name)} loses its majority: ${left} of ${size} pods stay ready`;
    return ready.length >= needed && left < needed ? text : [];
  });
}

function forecastOf(impacts: readonly Impact[], majorities: readonly string[]): DrainForecast {
  const workloads = impacts.filter(
    (impact) => impact.subject.namespace && !NOT_WORKLOADS.test(impact.subject.kind) && isOutage(impact),
  );
  const services = impacts.filter((impact) => impact.subject.kind === 'Service' && isOutage(impact));
  // Plans already name pods without a controller.
  const blocked = impacts.filter(({ blocksDrain, cause }) => blocksDrain && cause !== 'bare-pod');
  return {
    interrupts: services.map((impact) => ({
      service: `${impact.subject.namespace}/${impact.subject.name}`,
      text: `interrupts ${objectName(impact.subject)} (${outcomeOf(impact)}): ${reasonOf(impact)}`,
    })),
    outages: [
      ...majorities,
      ...workloads.map((impact) => `${objectName(impact.subject)} stops (${outcomeOf(impact)}): ${reasonOf(impact)}`),
    ],
    blockers: blocked.map(({ subject, why }) => `is blocked by ${objectName(subject)}: ${why}`),
  };
}

/** One warning for all drains of a command; none if they interrupt nothing. */
export function interruptionWarning(services: readonly string[]): string[] {
  const names = [...new Set(services)].sort();
  if (names.length === 0) return [];
  return [`draining interrupts ${count(names.length, 'Service')}: ${listOf(names, 'and', NAMED)}`];
}
