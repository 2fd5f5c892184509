// A new cluster gives its CPU to the pod network and DNS first.
import { readDnsNodes } from '../../cluster/observe/read-kube.ts';
import type { Observed } from '../../cluster/observed.ts';
import type { Context } from '../../core/context.ts';
import { hasCode, QuorateError } from '../../core/errors.ts';
import { waitFor } from '../../core/time/wait.ts';
import { replicaCount } from '../../node/addons/replicated.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import type { Step } from '../plan/step.ts';
import type { Toolbox } from '../plan/toolbox.ts';

const WAIT = { condition: 'the DNS pods are ready', deadlineMs: 120_000, intervalMs: 1_000 } as const;

export type DnsWait = (ctx: Context, tools: Toolbox) => Promise<void>;

/** One wait for all steps of a phase. Undefined if nothing waits. */
export function dnsWaitOf(spec: ClusterSpec, observed: Observed): DnsWait | undefined {
  // Otherwise DNS can take minutes, or depend on what the user installs later.
  const hasDnsSoon = spec.networking.cni === 'flannel' && spec.cloud === undefined;
  if (observed.kube !== undefined || !hasDnsSoon) return undefined;
  let waiting: Promise<void> | undefined;
  return async (ctx, tools) => {
    // First, because the API has a longer deadline.
    await tools.kube(ctx);
    waiting ??= awaitDns(ctx, tools, replicaCount(spec));
    await waiting;
  };
}

export function afterDns(wait: DnsWait | undefined, steps: readonly Step[]): readonly Step[] {
  if (wait === undefined) return steps;
  return steps.map((step) => ({
    ...step,
    run: async (ctx, tools) => {
      await wait(ctx, tools);
      return step.run(ctx, tools);
    },
  }));
}

async function awaitDns(ctx: Context, tools: Toolbox, replicas: number): Promise<void> {
  try {
    await waitFor(ctx, WAIT, async () => {
      if (tools.run.hasFailed) throw new QuorateError('ABORTED', 'stopped waiting for DNS: another step failed');
      const ready = (await readDnsNodes(await tools.kube(ctx))).length;
      return ready >= replicas || `${ready} of ${replicas}`;
    });
  } catch (error) {
    // The steps do not need DNS. The wait for a healthy cluster reports why it is missing.
    if (!hasCode(error, 'WAIT_TIMED_OUT') || ctx.signal.aborted) throw error;
  }
}
