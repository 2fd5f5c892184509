// What drains do to Services, for plans and `quorate node drain`.
import type { KubeClient } from '../cluster/kube/client.ts';
import type { Context } from '../core/context.ts';
import { messageOf } from '../core/errors.ts';
import { scaledTimeout } from '../core/scaled-timeout.ts';
import { escapeControlCharacters } from '../core/terminal/escape.ts';
import { count } from '../core/terminal/format.ts';
import { firstLine } from '../core/text.ts';
import { throwIfAborted } from '../core/wait.ts';
import { recordCluster } from './collect/record.ts';
import type { Impact } from './findings.ts';
import { type Cluster, indexCluster } from './model/cluster.ts';
import { scenarioOf, simulate } from './model/failures.ts';
import { isOutage, listOf, objectName, outcomeOf, reasonOf } from './report/words.ts';

/** All texts are safe for a terminal. */
export interface DrainForecast {
  /** The Services that lose all their endpoints, as `namespace/name`. */
  readonly interrupts: readonly { readonly service: string; readonly text: string }[];
  /** PodDisruptionBudgets that never let the drain end. */
  readonly blockers: readonly string[];
  /** A warning, if the Services could not be checked. It does not name the node. */
  readonly unknown?: string;
}

const DEADLINE_MS = 30_000;
const NAMED = 8;

/** A plan has one client, so all its drains share one recording. */
const clusters = new WeakMap<KubeClient, Promise<Cluster>>();

async function readCluster(ctx: Context, kube: KubeClient): Promise<Cluster> {
  const timeout = scaledTimeout(DEADLINE_MS);
  const own = { ...ctx, signal: AbortSignal.any([ctx.signal, timeout.signal]) };
  const recording = await recordCluster(own, async () => kube).finally(timeout.end);
  for (const kind of ['nodes', 'pods', 'services'] as const) {
    const listed = recording.objects[kind];
    if (!listed?.seen) throw new Error(`could not list ${kind}: ${listed?.detail}`);
  }
  return indexCluster(recording);
}

/** For a drain of this node alone, with the pods where they are. Throws only ABORTED. */
export async function forecastDrain(ctx: Context, kube: KubeClient, node: string): Promise<DrainForecast> {
  const reading = clusters.get(kube) ?? readCluster(ctx, kube);
  clusters.set(kube, reading);
  try {
    const cluster = await reading;
    // A machine without a Node has no pods to evict.
    if (!cluster.nodes.has(node)) return forecastOf([]);
    const { impacts } = scenarioOf(cluster, simulate(cluster, { kind: 'drain', loss: { nodes: [node] } }, {}));
    return escapeControlCharacters(forecastOf(impacts));
  } catch (error) {
    throwIfAborted(ctx);
    const unknown = `it is unknown which Services the drains interrupt: ${firstLine(messageOf(error))}`;
    return escapeControlCharacters({ interrupts: [], blockers: [], unknown });
  }
}

function forecastOf(impacts: readonly Impact[]): DrainForecast {
  const services = impacts.filter((impact) => impact.subject.kind === 'Service' && isOutage(impact));
  // Plans already name pods without a controller.
  const blocked = impacts.filter(({ blocksDrain, cause }) => blocksDrain && cause !== 'bare-pod');
  return {
    interrupts: services.map((impact) => ({
      service: `${impact.subject.namespace}/${impact.subject.name}`,
      text: `interrupts ${objectName(impact.subject)} (${outcomeOf(impact)}): ${reasonOf(impact)}`,
    })),
    blockers: blocked.map(({ subject, why }) => `is blocked by ${objectName(subject)}: ${why}`),
  };
}

/** One warning for all drains of a command; none if they interrupt nothing. */
export function interruptionWarning(services: readonly string[]): string[] {
  const names = [...new Set(services)].sort();
  if (names.length === 0) return [];
  return [`draining interrupts ${count(names.length, 'Service')}: ${listOf(names, 'and', NAMED)}`];
}
