// Carries out a decision of the fence watcher, as the only operator and in the cluster's history.
import type { Context } from '../../core/context.ts';
import { findByName } from '../../core/per-object.ts';
import { count } from '../../core/terminal/format.ts';
import { timeoutSignal } from '../../core/time-factor.ts';
import { formatDuration } from '../../core/wait.ts';
import { changeCluster } from '../change-cluster.ts';
import { withOperatorLock } from '../engine/operator-lock.ts';
import { fenceNode, unfenceNode } from '../machine/fence-node.ts';
import { type Action, type Decision, decide, isAction, progressBefore } from './decide.ts';
import { type Progress, writeRecord } from './records.ts';
import { type Reporter, WATCH_VERB } from './report.ts';
import { type Gathered, gatherEvidence, type Sample, type SampledNode } from './situation.ts';

/** The node is Ready by then, so only its former pods can hold it up. */
const UNFENCE_DEADLINE_MS = 60_000;

export interface Acting {
  readonly reporter: Reporter;
  /** Reads the API again. */
  resample(): Promise<Sample>;
}

/** Decides again under the lock, because another watcher may have acted. Throws LOCKED, and what the fence throws. */
export function act(
  ctx: Context,
  acting: Acting,
  { fleet }: Sample,
  name: string,
  before: Gathered,
): Promise<Decision> {
  return changeCluster(ctx, fleet.spec, { verb: WATCH_VERB }, () =>
    withOperatorLock(ctx, fleet, before.observed, WATCH_VERB, async (alone): Promise<Decision> => {
      const sample = await acting.resample();
      const node = findByName(sample.nodes, name);
      if (node === undefined) return { action: 'wait' };
      const decision = decide(sample, node, await gatherEvidence(alone, sample, node, before));
      if (isAction(decision)) await carryOut(alone, { ...acting, sample, node }, decision);
      return decision;
    }),
  );
}

interface Case extends Acting {
  readonly sample: Sample;
  readonly node: SampledNode;
}

async function carryOut(ctx: Context, one: Case, decision: Action): Promise<void> {
  const { sample, node, reporter } = one;
  if (decision.action === 'fence') {
    const progress = progressBefore(sample, node, decision);
    await fence(ctx, one, progress);
    return start(ctx, one, progress);
  }
  if (node.progress === undefined) return;
  if (decision.action === 'start') return start(ctx, one, node.progress);
  if (decision.action === 'unfence') {
    const limited = { ...ctx, signal: AbortSignal.any([ctx.signal, timeoutSignal(UNFENCE_DEADLINE_MS)]) };
    await unfenceNode(limited, toolsOf(sample), node.name);
    await reporter.action(sample, node.name, 'Unfenced', 'it is Ready with a new boot ID, and takes pods again');
  }
  await writeRecord(sample.kube, 'progress', node.name, { ...node.progress, step: undefined });
}

const toolsOf = ({ fleet, kube }: Sample) => ({ fleet, kube: async () => kube });

async function fence(ctx: Context, { sample, node, reporter }: Case, progress: Omit<Progress, 'at'>): Promise<void> {
  const { name, power, unreachableMs = 0 } = node;
  const confirm = async (_evidence: unknown, _pods: unknown, warnings: readonly string[]) => {
    // The write also proves that etcd has its quorum now.
    await writeRecord(sample.kube, 'progress', name, progress);
    const text = `unreachable for ${formatDuration(unreachableMs)}; switching it off with ${power?.title}`;
    await reporter.action(sample, name, 'PoweringOff', [text, ...warnings].join('; '));
  };
  const { deleted } = await fenceNode(ctx, toolsOf(sample), name, { mayKill: true, confirm });
  const rest = progress.restarts ? '' : '; it stays off until somebody switches it on';
  await reporter.action(sample, name, 'Fenced', `it is off; ${count(deleted.length, 'pod')} deleted${rest}`);
}

async function start(ctx: Context, { sample, node, reporter }: Case, progress: Omit<Progress, 'at'>): Promise<void> {
  if (progress.restarts && node.power?.on !== undefined) {
    await node.power.on(ctx);
    await reporter.action(sample, node.name, 'PoweredOn', `switched on with ${node.power.title}`);
  }
  await writeRecord(sample.kube, 'progress', node.name, { ...progress, step: 'boot' });
}
