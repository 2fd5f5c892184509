// Reads what the fence watcher decides from: the API in every round, and the machines only for a suspect node.
import type { KubeClient } from '../../cluster/kube/client.ts';
import { fencedBootOf, isFenced, isUnreachable } from '../../cluster/kube/fence.ts';
import { readNodes } from '../../cluster/kube/read.ts';
import type { ObservedNode } from '../../cluster/kube/types.ts';
import { observe } from '../../cluster/observe/observe.ts';
import type { Observation } from '../../cluster/observe/observed.ts';
import { clusterView, runsEtcd } from '../../cluster/view.ts';
import type { Context } from '../../core/context.ts';
import { messageOf } from '../../core/errors.ts';
import { findByName } from '../../core/per-object.ts';
import { firstLine } from '../../core/text.ts';
import { throwIfAborted } from '../../core/wait.ts';
import type { Fleet } from '../../machines/fleet.ts';
import { lockedMachines, otherOperator } from '../engine/operator-lock.ts';
import { machineSigns } from '../machine/signs-of-life.ts';
import type { Evidence, Situation, WatchedNode } from './decide.ts';
import { type PowerSwitch, powerSwitchOf } from './power.ts';
import { type Records, readRecords, removeRecord, writeRecord } from './records.ts';

/** In the Ready condition, until Kubernetes marks the node unreachable (kubelet, nodeshutdown). */
const SHUTTING_DOWN = 'node is shutting down';
/** Records expire after a week. */
const REFRESH_MS = 24 * 3_600_000;

export interface Sample extends Situation {
  readonly fleet: Fleet;
  readonly kube: KubeClient;
  readonly nodes: readonly SampledNode[];
}

export interface SampledNode extends WatchedNode {
  readonly observed: ObservedNode;
  readonly power?: PowerSwitch;
}

/** Times outages by this host's monotonic clock, and only while it sees them. */
export class Sampler {
  readonly #since = new Map<string, number>();
  /** Only for a dry run, which writes nothing. */
  readonly #shutdowns = new Map<string, string>();
  readonly #afterMs: number;
  readonly #isDryRun: boolean;

  constructor(afterMs: number, isDryRun: boolean) {
    this.#afterMs = afterMs;
    this.#isDryRun = isDryRun;
  }

  /** Nodes may have come back while the API could not be read. */
  forget(): void {
    this.#since.clear();
  }

  /** Throws API_UNREACHABLE, KUBE_FAILED. */
  async sample(fleet: Fleet, kube: KubeClient): Promise<Sample> {
    // In this order, no record is newer than the nodes that it is compared with.
    const records = await readRecords(kube);
    const all = await readNodes(kube);
    const lost = new Set(all.filter(isUnreachable).map(({ name }) => name));
    for (const name of this.#since.keys()) if (!lost.has(name)) this.#since.delete(name);
    for (const name of lost) if (!this.#since.has(name)) this.#since.set(name, performance.now());
    const nodes: SampledNode[] = [];
    for (const node of all) {
      const since = this.#since.get(node.name);
      const unreachableMs = since === undefined ? undefined : performance.now() - since;
      const wasShutDown = await this.#trackShutdown(kube, node, records);
      nodes.push({ ...watchedNode(fleet, node, records), unreachableMs, wasShutDown });
    }
    return { fleet, kube, nowMs: Date.now(), afterMs: this.#afterMs, nodes };
  }

  async #trackShutdown(kube: KubeClient, node: ObservedNode, records: Records): Promise<boolean> {
    const { name, bootId = '', ready, reason } = node;
    const known = records('shutdown', name);
    const ended = known?.bootId ?? this.#shutdowns.get(name);
    const isDown = !ready && (ended === bootId || reason?.includes(SHUTTING_DOWN) === true);
    if (this.#isDryRun) {
      if (isDown) this.#shutdowns.set(name, bootId);
      else this.#shutdowns.delete(name);
      return isDown;
    }
    const isFresh = known?.bootId === bootId && Date.parse(known.at) > Date.now() - REFRESH_MS;
    if (isDown && !isFresh) await writeRecord(kube, 'shutdown', name, { bootId });
    if (!isDown && known !== undefined) await removeRecord(kube, 'shutdown', name);
    return isDown;
  }
}

function watchedNode(fleet: Fleet, node: ObservedNode, records: Records): Omit<SampledNode, 'wasShutDown'> {
  const { name } = node;
  const machine = findByName(fleet.spec.machines, name);
  // Without a login, a machine that is not in cluster.yaml would lack a sign of life.
  const power = machine && powerSwitchOf(fleet, node);
  return {
    name,
    zone: machine?.zone ?? node.labels['topology.kubernetes.io/zone'],
    isWorker: machine ? machine.role === 'worker' : !node.roles.includes('control-plane'),
    isReady: node.ready,
    bootId: node.bootId ?? '',
    isCordoned: !node.schedulable,
    isFenced: isFenced(node),
    fencedBoot: fencedBootOf(node),
    control: power === undefined ? 'none' : power.on === undefined ? 'off' : 'off-and-on',
    progress: records('progress', name),
    refused: records('refused', name)?.reasons ?? [],
    observed: node,
    power,
  };
}

export interface Gathered extends Evidence {
  /** The machines that hold the operator lock. */
  readonly observed: Observation;
}

/** `before`: from just before this run took the lock. Its signs are kept, because the fence looks for them again. */
export async function gatherEvidence(
  ctx: Context,
  { fleet, nodes }: Sample,
  node: SampledNode,
  before?: Evidence,
): Promise<Gathered> {
  const { spec } = fleet;
  const machine = findByName(spec.machines, node.name);
  const isVoter = machine !== undefined && runsEtcd(spec, machine);
  const servers = lockedMachines(fleet);
  // Unreachable nodes would only add their timeouts.
  const machines = servers.filter(({ name }) => findByName(nodes, name)?.unreachableMs === undefined);
  const [observed, signs, power] = await Promise.all([
    observe(ctx, { ...fleet, machines }, { parts: isVoter ? ['etcd'] : [], skipPins: true }),
    before?.signs ?? (node.isFenced ? [] : machineSigns(ctx, fleet, node.observed, true)),
    powerOf(ctx, node),
  ]);
  const reached = machines.filter(({ name }) => observed.machines[name]?.facts).length;
  const { leader, votes } = clusterView(spec, observed);
  // Any two majorities share a machine, so the lock keeps two watchers apart.
  const isCutOff =
    reached <= servers.length / 2 && `this host reaches only ${reached} of ${servers.length} control-plane machines`;
  const noQuorum = isCutOff || (isVoter && leader === undefined ? 'etcd reports no leader' : undefined);
  const otherRun = before === undefined ? await otherOperator(ctx, fleet, observed) : undefined;
  return { observed, signs, power, votes, noQuorum, otherRun };
}

async function powerOf(ctx: Context, { power }: SampledNode): Promise<Evidence['power']> {
  try {
    return (await power?.status(ctx)) ?? { error: 'cluster.yaml has no fence device for it' };
  } catch (error) {
    throwIfAborted(ctx);
    return { error: firstLine(messageOf(error)) };
  }
}
