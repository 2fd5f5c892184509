// kubeadm's CoreDNS has no PodDisruptionBudget, and both of its pods often run on one node.
import { CORDON_MARK, cordonNode } from '../../cluster/kube/cordon.ts';
import { DRAIN_DEADLINE_MS, drainNode } from '../../cluster/kube/drain.ts';
import { readKubeState } from '../../cluster/kube/read.ts';
import type { Observed } from '../../cluster/observe/observed.ts';
import type { Context } from '../../core/context.ts';
import { hasCode } from '../../core/errors.ts';
import { findByName } from '../../core/per-object.ts';
import { waitFor } from '../../core/wait.ts';
import type { StepDetail } from '../step.ts';
import type { Toolbox } from '../toolbox.ts';

const DNS_SERVICE = 'kube-system/kube-dns';
const DNS_DEADLINE_MS = 120_000;

/** What a drain interrupts, given that keepDns runs first. Pure. */
export function withDnsKept(details: readonly StepDetail[], { kube }: Observed): readonly StepDetail[] {
  const isDns = (detail: StepDetail) =>
    typeof detail === 'object' && 'interrupts' in detail && detail.interrupts === DNS_SERVICE;
  return (kube?.dnsNodes.length ?? 0) < 2 ? details : details.filter((detail) => !isDns(detail));
}

/** Before a drain: cordons the node, and moves one DNS pod if no other node has one. */
export async function keepDns(ctx: Context, tools: Toolbox, name: string): Promise<void> {
  const kube = await tools.kube(ctx);
  const { dnsNodes, nodes } = await readKubeState(kube);
  if (dnsNodes.length < 2 || dnsNodes.some((node) => node !== name)) return;
  if (!nodes.some((node) => node.name !== name && node.ready && node.schedulable)) return;
  if (findByName(nodes, name)?.schedulable) await cordonNode(kube, name, CORDON_MARK);
  let chosen: string | undefined;
  await drainNode(ctx, kube, name, {
    deadlineMs: DRAIN_DEADLINE_MS,
    skipWait: true,
    only: ({ metadata }) => {
      if (metadata?.labels?.['k8s-app'] === 'kube-dns') chosen ??= metadata.name;
      return chosen !== undefined && metadata?.name === chosen;
    },
  });
  const condition = `a DNS pod is ready on another node than ${name}`;
  try {
    await waitFor(ctx, { condition, deadlineMs: DNS_DEADLINE_MS, intervalMs: 1_000 }, async () =>
      (await readKubeState(kube)).dnsNodes.some((node) => node !== name) ? true : 'it is starting',
    );
  } catch (error) {
    if (ctx.signal.aborted || !hasCode(error, 'WAIT_TIMED_OUT')) throw error;
    ctx.emit('warning', { text: `no other node runs a DNS pod, so the drain of ${name} interrupts DNS` });
  }
}
