// At the end of a run, spreads the workloads that its drains have crowded, and names those that stay so. ADR 0023.

import { type Cluster, servingPods } from '../../assess/model/cluster.ts';
import {
  type Batch,
  lacksReadyPods,
  movedWorkload,
  nextBatch,
  restorableSpreads,
  type Spread,
  spreadsOf,
  whyNotMoved,
} from '../../assess/model/crowding.ts';
import type { V1Pod } from '../../cluster/kube/api-types.ts';
import { type KubeClient, unlessMissing } from '../../cluster/kube/client.ts';
import { CORDON_MARK } from '../../cluster/nodes/cordon.ts';
import { patchNode } from '../../cluster/nodes/nodes.ts';
import { readNodes } from '../../cluster/observe/read-kube.ts';
import { evictPod, podName } from '../../cluster/pods/pods.ts';
import { mapLimit } from '../../core/concurrency.ts';
import type { Context } from '../../core/context.ts';
import { hasCode, messageOf } from '../../core/errors.ts';
import { waitFor } from '../../core/time/wait.ts';
import { waitsForApplications } from '../../spec/settings/rolling-update.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import { rulesOf } from '../plan/modes.ts';
import type { Toolbox } from '../plan/toolbox.ts';
import { AWAITED } from '../plan/workload-record.ts';
import { finishEarlierRuns, throughGate } from './gate.ts';
import { awaitApplications } from './recovery.ts';
import { serves } from './replicas.ts';
import { readModel, SPREAD } from './spread-record.ts';
import { belongsTo, PARALLEL, readWorkloads } from './workloads.ts';

/** A cordon would make operators move their primaries, and could leave a pod Pending. */
const AVOID = { key: 'quorate/rebalance', effect: 'PreferNoSchedule' } as const;

const ROLLOUT_MS = 90_000;

/** A key of the spread record that is no node's name. */
const REQUESTED = '_requested';

/** How pods ask other tools to leave them alone. */
const OPT_OUTS: readonly (readonly [key: string, value: RegExp])[] = [
  ['descheduler.alpha.kubernetes.io/prefer-no-eviction', /^/],
  ['cluster-autoscaler.kubernetes.io/safe-to-evict', /^false$/],
  ['karpenter.sh/do-not-disrupt', /^true$/],
];

export interface NewRisk extends Pick<Spread, 'workload' | 'kind' | 'topology'> {
  /** The node or zone. */
  readonly domain: string;
  /** Why it stays so. */
  readonly reason: string;
}

/** Part of the result of every command that drains. Empty lists are left out. */
export interface RebalanceReport {
  /** The workloads that an eviction has spread again. */
  readonly rebalanced?: readonly string[];
  readonly newRisks?: readonly NewRisk[];
}

/** Merges the reports among the results of steps or runs. */
export function rebalanceReportOf(results: readonly unknown[]): RebalanceReport {
  const reports = results as readonly (RebalanceReport | undefined)[];
  const rebalanced = [...new Set(reports.flatMap((one) => one?.rebalanced ?? []))];
  const newRisks = reports.flatMap((one) => one?.newRisks ?? []);
  return { ...(rebalanced.length > 0 && { rebalanced }), ...(newRisks.length > 0 && { newRisks }) };
}

function rebalances(spec: ClusterSpec): boolean {
  return waitsForApplications(spec) && spec.rollingUpdate?.rebalance !== false;
}

/** For plans. */
export function explainRebalance(spec: ClusterSpec): readonly string[] {
  return rebalances(spec)
    ? ['at the end, evicts one pod of each stateless workload that the run has crowded onto one node or zone']
    : [];
}

/** Evicts at most one pod of each workload. Throws APPLICATIONS_NOT_READY; the record then stays for the next run. */
export async function rebalance(ctx: Context, tools: Toolbox): Promise<RebalanceReport> {
  if (!rulesOf(tools.run).expectsHealth) return {};
  const entries = await SPREAD.read(await tools.kube(ctx));
  const wanted = new Set([...entries.values()].flatMap(({ spreads }) => spreads));
  await avoidOnly(ctx, tools, []);
  const report = wanted.size === 0 ? {} : await restore(ctx, tools, wanted, rebalances(tools.fleet.spec));
  const kube = await tools.kube(ctx);
  // An interrupted run still has to bring its node back, and can then do more.
  const isUnfinished = (await readNodes(kube)).some(({ cordonedFor }) => cordonedFor === CORDON_MARK);
  if (!isUnfinished) await SPREAD.delete(kube);
  return report;
}

/** Spreads every workload that can be, whatever has crowded it. Throws APPLICATIONS_NOT_READY. */
export async function rebalanceAll(ctx: Context, tools: Toolbox): Promise<RebalanceReport> {
  await avoidOnly(ctx, tools, []);
  const cluster = await readModel(ctx, tools);
  for (const spread of spreadsOf(cluster)) {
    const { workload, kind, topology, crowdedIn } = spread;
    if (crowdedIn === undefined || kind !== 'replicas' || topology !== 'node') continue;
    const reason = whyNotMoved(cluster, spread);
    if (reason !== undefined) ctx.emit('warning', { text: `${workload} stays on ${crowdedIn}: ${reason}` });
  }
  const wanted = restorableSpreads(cluster).map(({ id }) => id);
  if (wanted.length === 0) return {};
  // With the record, any later run removes the taints of an interrupted one.
  await SPREAD.write(await tools.kube(ctx), { [REQUESTED]: { spreads: wanted } });
  const report = await restore(ctx, tools, new Set(wanted), waitsForApplications(tools.fleet.spec));
  await SPREAD.remove(await tools.kube(ctx), REQUESTED);
  return report;
}

/** By workload: why its eviction was refused, or undefined if it was not. */
type Attempts = Map<string, string | undefined>;

async function restore(
  ctx: Context,
  tools: Toolbox,
  wanted: ReadonlySet<string>,
  isOn: boolean,
): Promise<RebalanceReport> {
  const attempts: Attempts = new Map();
  const tried = new Map<string, string>();
  await finishEarlierRuns(ctx, tools, [...(await AWAITED.read(await tools.kube(ctx))).keys()]);
  for (;;) {
    const { cluster, crowded } = await readCrowded(ctx, tools, wanted);
    const batch = nextBatch(cluster, isOn ? crowded.filter((spread) => !attempts.has(movedWorkload(spread))) : []);
    if (batch === undefined) {
      const rebalanced = [...tried].flatMap(([id, name]) =>
        attempts.get(name) || crowded.some((one) => one.id === id) ? [] : name,
      );
      const otherwise = isOn ? 'the scheduler chose the same place again' : 'spec.rollingUpdate turns rebalancing off';
      return rebalanceReportOf([{ rebalanced, newRisks: risksOf(cluster, crowded, attempts, otherwise) }]);
    }
    for (const spread of batch.spreads) tried.set(spread.id, movedWorkload(spread));
    await move(ctx, tools, batch, attempts);
  }
}

interface Crowded {
  readonly cluster: Cluster;
  readonly crowded: readonly Spread[];
}

/** An upgrade replaces the pods of CoreDNS after its last drain, and until they are ready it only looks crowded. */
async function readCrowded(ctx: Context, tools: Toolbox, wanted: ReadonlySet<string>): Promise<Crowded> {
  const read = async (): Promise<Crowded> => {
    const cluster = await readModel(ctx, tools);
    const crowded = spreadsOf(cluster).filter(({ id, crowdedIn }) => crowdedIn !== undefined && wanted.has(id));
    return { cluster, crowded };
  };
  let found = await read();
  if (!found.crowded.some(lacksReadyPods)) return found;
  const wait = { condition: 'the new pods of workloads are ready', deadlineMs: ROLLOUT_MS, intervalMs: 3_000 };
  await waitFor(ctx, wait, async () => {
    found = await read();
    return found.crowded.find(lacksReadyPods)?.workload ?? true;
  }).catch((error: unknown) => {
    if (!hasCode(error, 'WAIT_TIMED_OUT')) throw error;
  });
  return found;
}

/** Of a workload's spreads, the last is the worst. */
function risksOf(cluster: Cluster, crowded: readonly Spread[], attempts: Attempts, otherwise: string): NewRisk[] {
  const worst = new Map(crowded.map((spread) => [`${spread.workload} ${spread.kind === 'operator'}`, spread]));
  return [...worst.values()].map((spread) => {
    const { workload, kind, topology, crowdedIn: domain = '' } = spread;
    const reason = attempts.get(movedWorkload(spread)) ?? whyNotMoved(cluster, spread) ?? otherwise;
    return { workload, kind, topology, domain, reason };
  });
}

async function move(ctx: Context, tools: Toolbox, { avoided, spreads }: Batch, attempts: Attempts): Promise<void> {
  const chosen = new Map<V1Pod, string>();
  for (const spread of spreads) {
    const pod = await youngestPod(await tools.kube(ctx), spread);
    const annotations = pod?.metadata?.annotations ?? {};
    const [optOut] = OPT_OUTS.find(([key, value]) => key in annotations && value.test(annotations[key] ?? '')) ?? [];
    if (pod !== undefined && optOut === undefined) chosen.set(pod, movedWorkload(spread));
    else attempts.set(movedWorkload(spread), optOut ? `its pods have the annotation ${optOut}` : CHANGED);
  }
  if (chosen.size === 0) return;
  try {
    await avoidOnly(
      ctx,
      tools,
      avoided.map(({ name }) => name),
    );
    for (const node of new Set([...chosen.keys()].map(({ spec }) => spec?.nodeName ?? '')))
      await evictFrom(
        ctx,
        tools,
        node,
        [...chosen].filter(([{ spec }]) => spec?.nodeName === node),
        attempts,
      );
  } catch (error) {
    await avoidOnly(ctx, tools, []).catch((failure: unknown) =>
      ctx.emit('warning', {
        text: `the taint ${AVOID.key} stays until the next quorate up: ${messageOf(failure)}`,
        isLeftUndone: true,
      }),
    );
    throw error;
  }
  await avoidOnly(ctx, tools, []);
}

const CHANGED = 'its pods changed meanwhile';

async function evictFrom(
  ctx: Context,
  tools: Toolbox,
  node: string,
  chosen: readonly (readonly [pod: V1Pod, workload: string])[],
  attempts: Attempts,
): Promise<void> {
  const stops = ({ metadata }: V1Pod) => chosen.some(([pod]) => pod.metadata?.uid === metadata?.uid);
  await throughGate(ctx, tools, { machine: node, stops, isResumed: false, staysInService: true }, async (workloads) => {
    const kube = await tools.kube(ctx);
    for (const [pod, name] of chosen) {
      // The gate may have waited since the model was read.
      const states = await readWorkloads(
        kube,
        workloads.filter((one) => belongsTo(pod, one)),
      );
      const isComplete = states.some(([, { pods, wanted }]) => pods.filter(serves).length >= wanted);
      const refusal = isComplete ? await evictPod(kube, pod) : CHANGED;
      attempts.set(name, refusal);
      if (refusal === undefined) ctx.emit('note', { text: `${node}: evicted ${podName(pod)} to spread ${name}` });
    }
  });
  await awaitApplications(ctx, tools, node);
}

/** It has the fewest connections and the coldest cache. */
async function youngestPod(kube: KubeClient, { groups }: Spread): Promise<V1Pod | undefined> {
  const pods = await mapLimit(servingPods(groups), PARALLEL, ({ recorded: { namespace, name } }) =>
    unlessMissing(kube.get('Pod', { namespace, name })),
  );
  const createdMs = ({ metadata }: V1Pod) => Date.parse(metadata?.creationTimestamp ?? '');
  return pods.flatMap((pod) => pod ?? []).sort((a, b) => createdMs(b) - createdMs(a))[0];
}

/** Also removes the taints that an interrupted run has left. */
async function avoidOnly(ctx: Context, tools: Toolbox, names: readonly string[]): Promise<void> {
  const kube = await tools.kube(ctx);
  await mapLimit(await readNodes(kube), PARALLEL, async ({ name, taints }) => {
    const isAvoided = names.includes(name);
    if (isAvoided !== taints.some(({ key }) => key === AVOID.key))
      await patchNode(kube, name, isAvoided ? { taints: [AVOID] } : { withoutTaints: [AVOID] });
  });
}
