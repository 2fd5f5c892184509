// Applications delay the verdict "healthy" while they start. They never change it: a broken one is not the cluster's.
import type { Context } from '../../../core/context.ts';
import { hasCode, messageOf } from '../../../core/errors.ts';
import { firstLine } from '../../../core/text.ts';
import type { Timeout } from '../../../core/time/time-factor.ts';
import { throwIfAborted, waitFor } from '../../../core/time/wait.ts';
import { type Fleet, pauseFor } from '../../../machines/fleet.ts';
import type { Finding } from '../../findings/finding.ts';
import { type KubeClient, overFewConnections } from '../../kube/client.ts';
import { connectKube } from '../../kube/connect.ts';
import { clocksOf } from '../../machines/clocks.ts';
import type { Observation } from '../../observed.ts';
import { inspectStartup, type Startup } from './inspect.ts';

const DEADLINE_MS = 300_000;
const LIST_PODS = 'quorate kubectl get pods -A -o wide';

/** The reader throws only ABORTED. */
function startupReader(ctx: Context, fleet: Fleet, observed: Observation): () => Promise<Startup> {
  const { offsetMs } = clocksOf(observed);
  let kube: KubeClient | undefined;
  const connect = async (): Promise<KubeClient> => {
    if (kube === undefined || kube.isBroken()) kube = await connectKube(ctx, fleet);
    return overFewConnections(kube);
  };
  return async () => {
    try {
      return await inspectStartup(ctx, fleet, { ...observed, takenAtMs: offsetMs + Date.now() }, connect);
    } catch (error) {
      throwIfAborted(ctx);
      return { pending: [`cannot check pods: ${firstLine(messageOf(error))}`] };
    }
  };
}

/** Returns whether it had to wait. What is still pending at the end is a warning. Throws ABORTED. */
export async function awaitStartup(
  ctx: Context,
  fleet: Fleet,
  observed: Observation,
  deadlineMs: Timeout = DEADLINE_MS,
): Promise<boolean> {
  const read = startupReader(ctx, fleet, observed);
  let pending: readonly string[] = [];
  const probe = async (): Promise<true | string> => {
    const startup = await read();
    if (startup.isOver) return true;
    pending = startup.pending;
    return pending.join('; ') || (startup.isPropagating ? 'Services are getting their new endpoints' : true);
  };
  if ((await probe()) === true) return false;
  try {
    await waitFor(ctx, { condition: 'no pod is starting', deadlineMs, intervalMs: pauseFor(fleet, 2_000) }, probe);
  } catch (error) {
    if (!hasCode(error, 'WAIT_TIMED_OUT') || ctx.signal.aborted) throw error;
  }
  if (pending.length > 0)
    ctx.emit('warning', { text: `stopped waiting for pods (${pending.join('; ')}); next: ${LIST_PODS}` });
  return true;
}

/** For a check that does not wait. Throws ABORTED. */
export async function startupNotes(ctx: Context, fleet: Fleet, observed: Observation): Promise<readonly Finding[]> {
  const { pending } = await startupReader(ctx, fleet, observed)();
  if (pending.length === 0) return [];
  return [
    {
      id: 'pods-starting',
      severity: 'note',
      title: `a node has just started, and requests may fail (${pending.join('; ')})`,
      command: 'quorate health --wait',
      kind: 'inspect',
      more: 'docs/guides/change-a-cluster.md#when-a-cluster-is-healthy',
    },
  ];
}
