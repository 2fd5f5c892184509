// A drain that keeps the last ready replica, and the majority of a StatefulSet, while waiting can help.
import type { V1Pod } from '../../cluster/kube/api-types.ts';
import { DRAIN_DEADLINE_MS, type DrainOptions, type DrainReport, drainNode } from '../../cluster/nodes/drain.ts';
import type { Context } from '../../core/context.ts';
import { amended, DeadlineError, hasCode } from '../../core/errors.ts';
import { scaled, type Timeout } from '../../core/time/time-factor.ts';
import { throwIfAborted } from '../../core/time/wait.ts';
import { waitsForApplications, waitTimeout } from '../../spec/settings/rolling-update.ts';
import type { Toolbox } from '../plan/toolbox.ts';
import type { WorkloadBaseline } from '../plan/workload-record.ts';
import { evictionOrder } from './eviction-order.ts';
import { notReady, type ReadinessProblem } from './not-ready.ts';
import { readAbsent } from './recovery.ts';
import { isStuck, keptCount, safeCount, serves, troubleOf } from './replicas.ts';
import { belongsTo, nameOf, readWorkloads, type WorkloadState } from './workloads.ts';

export function drainDeadline({ fleet }: Toolbox): Timeout {
  const timeout = waitTimeout(fleet.spec.rollingUpdate);
  return scaled(timeout) > scaled(DRAIN_DEADLINE_MS) ? timeout : DRAIN_DEADLINE_MS;
}

/** Throws APPLICATIONS_NOT_READY, and the errors of drainNode. */
export async function pacedDrain(
  ctx: Context,
  tools: Toolbox,
  node: string,
  workloads: readonly WorkloadBaseline[],
  options: DrainOptions,
): Promise<DrainReport> {
  const timeout = waitTimeout(tools.fleet.spec.rollingUpdate);
  const { deadlineMs } = options;
  const condition = `the workloads of ${node} can spare their pods there`;
  const warned = new Set<string>();
  const unavoidable = new Map<WorkloadBaseline, string>();
  let problems: ReadinessProblem[] = [];
  let heldSinceMs = Date.now();
  const holdBack = async (candidates: readonly V1Pod[]): Promise<ReadonlyMap<V1Pod, string>> => {
    const ready = candidates.filter(serves);
    const concerned = workloads.filter((workload) => ready.some((pod) => belongsTo(pod, workload)));
    const held = new Map<V1Pod, string>();
    const found: ReadinessProblem[] = [];
    unavoidable.clear();
    for (const [before, state] of await readWorkloads(await tools.kube(ctx), concerned)) {
      const own = ready.filter((pod) => belongsTo(pod, before));
      const { spare, left } = await sparePods(ctx, tools, node, before, state);
      const text = `${nameOf(before)} has only ${left} ready${troubleOf(state)}`;
      for (const pod of own.slice(spare)) held.set(pod, text);
      if (spare === 0) found.push({ object: before, text });
      else if (left <= safeCount(before, state) && !state.isAccepted) unavoidable.set(before, text);
    }
    problems = found;
    if (found.length === 0) heldSinceMs = Date.now();
    if (Date.now() - heldSinceMs > scaled(timeout)) throw notReady(condition, timeout, found);
    return held;
  };
  const inOrder = waitsForApplications(tools.fleet.spec) ? evictionOrder(() => tools.kube(ctx), workloads) : undefined;
  const next: DrainOptions['next'] = async (pods, heldBack) => {
    const due = (await inOrder?.(pods, heldBack)) ?? pods;
    for (const [workload, text] of unavoidable) {
      if (warned.has(workload.uid) || !due.some((pod) => belongsTo(pod, workload))) continue;
      warned.add(workload.uid);
      ctx.emit('warning', { text: `${node}: evicting a pod although ${text}, because waiting would not help` });
    }
    return due;
  };
  try {
    return await drainNode(ctx, await tools.kube(ctx), node, { ...options, holdBack, next });
  } catch (error) {
    if (ctx.signal.reason instanceof DeadlineError && hasCode(error, 'DRAIN_BLOCKED') && problems.length === 0)
      throw amended(ctx.signal.reason, { hint: error.hint, data: error.data });
    throwIfAborted(ctx);
    throw hasCode(error, 'DRAIN_BLOCKED') && problems.length > 0 ? notReady(condition, deadlineMs, problems) : error;
  }
}

/** `left`: its ready pods, without those on the other machines that are out of service. */
async function sparePods(
  ctx: Context,
  tools: Toolbox,
  node: string,
  before: WorkloadBaseline,
  state: WorkloadState,
): Promise<{ readonly spare: number; readonly left: number }> {
  const isLeaving = ({ spec: { nodeName = '' } = { containers: [] } }: V1Pod) =>
    nodeName !== node && tools.run.out.has(nodeName);
  const left = state.pods.filter((pod) => serves(pod) && !isLeaving(pod)).length;
  const kept = keptCount(before, state, Date.now());
  const spare = kept === 0 ? Infinity : Math.max(0, left - kept);
  if (spare > 0 || !isStuck(before, state)) return { spare, left };
  // The missing pods may find a node once another machine returns.
  const absent = [...(await readAbsent(await tools.kube(ctx)))].filter(([name]) => name !== node);
  const isMissed = absent.some(([, { workloads }]) => workloads.some(({ uid }) => uid === before.uid));
  return { spare: isMissed ? 0 : Infinity, left };
}
