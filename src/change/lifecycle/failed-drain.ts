// What a run that fails does with the nodes that it has cordoned, and what it says about them.
import { listOf } from '../../assess/report/words.ts';
import { apiOf } from '../../cluster/kube/client.ts';
import { resourceCalls } from '../../cluster/kube/resources.ts';
import { named, readNodes } from '../../cluster/observe/read-kube.ts';
import type { Context } from '../../core/context.ts';
import { amended, hasCode, messageOf, toQuorateError } from '../../core/errors.ts';
import { escapeControlCharacters } from '../../core/terminal/escape.ts';
import { scaledTimeout } from '../../core/time/time-factor.ts';
import { shortfall } from '../applications/replicas.ts';
import { nameOf, readWorkloads } from '../applications/workloads.ts';
import type { RunState } from '../plan/run-state.ts';
import type { Toolbox } from '../plan/toolbox.ts';
import { AWAITED } from '../plan/workload-record.ts';

const CLEANUP_MS = 15_000;
const NAMED = 8;

/** The run's client ends with the run. This one ends with `own`. */
export async function outlivingRun(own: Context, tools: Toolbox): Promise<Toolbox> {
  const request = apiOf(own, () => tools.kube(own));
  const kube = { ...(await tools.kube(own)), ...resourceCalls(request), request };
  return { ...tools, kube: async () => kube };
}

/** Calls `undo`, and notes what is still down. Also works after --timeout and Ctrl-C. Never throws. */
export async function cleanUpDrain(
  ctx: Context,
  tools: Toolbox,
  node: string,
  error: unknown,
  undo?: (ctx: Context, tools: Toolbox, node: string) => Promise<void>,
): Promise<void> {
  // The engine repeats a step that has lost its connection. After a lost lock, the node is another operator's.
  const isOver = ctx.signal.aborted
    ? !hasCode(ctx.signal.reason, 'LOCKED')
    : toQuorateError(error).family !== 'connect';
  if (!isOver || !tools.run.cordons.has(node)) return;
  using timeout = scaledTimeout(CLEANUP_MS);
  const own = { ...ctx, signal: timeout.signal };
  try {
    const calm = await outlivingRun(own, tools);
    const kube = await calm.kube(own);
    await undo?.(own, calm, node);
    const cordoned = (await readNodes(kube, named(node))).some(({ schedulable }) => !schedulable);
    const entry = (await AWAITED.read(kube)).get(node);
    const states = await readWorkloads(kube, entry?.workloads ?? []);
    const notReady = states.flatMap(([before, state]) => (shortfall(before, state) ? nameOf(before) : []));
    tools.run.cordons.set(node, { cordoned, notReady });
    if (entry === undefined || cordoned) return;
    await (notReady.length === 0
      ? AWAITED.remove(kube, node)
      : AWAITED.write(kube, { [node]: { ...entry, isUndone: true } }));
  } catch (failure) {
    ctx.emit('warning', { text: `could not clean up after the drain of ${node}: ${messageOf(failure)}` });
  }
}

/** Adds the state of the drained nodes to the error of `work`. */
export async function reportingCordons<T>({ cordons }: RunState, work: () => Promise<T>): Promise<T> {
  try {
    return await work();
  } catch (thrown) {
    if (cordons.size === 0) throw thrown;
    const error = toQuorateError(thrown);
    const drained = [...cordons].map(([node, state]) => ({ node, ...state }));
    const lines = drained.map(({ node, cordoned, notReady = [] }) => {
      const state = cordoned ? `${node} stays cordoned` : `${node} is schedulable`;
      return notReady.length === 0 ? state : `${state}; still short of ready pods: ${listOf(notReady, 'and', NAMED)}`;
    });
    const left = drained.flatMap(({ node, cordoned }) => (cordoned ? node : []));
    const uncordon =
      left.length === 0 ? [] : [`to let pods return to a healthy node: quorate node uncordon ${left.join(' ')}`];
    throw amended(error, {
      message: [error.message, ...escapeControlCharacters(lines)].join('\n'),
      hint: [error.hint, ...uncordon].join('\n'),
      data: { drained },
    });
  }
}
