// Checks what the restore of a kubeadm cluster promises. Not its health: it may have been unhealthy before.

import { awaitOwnersPods } from '../../change/kubeadm/join/owners-pods.ts';
import { type Phase, SERIAL_LANE, type Step } from '../../change/plan/step.ts';
import type { Toolbox } from '../../change/plan/toolbox.ts';
import type { KubeClient } from '../../cluster/kube/client.ts';
import { connectTo, readOperatorKubeconfig } from '../../cluster/kube/connect.ts';
import { paginate } from '../../cluster/kube/pages.ts';
import { METADATA_ONLY } from '../../cluster/kube/resources.ts';
import { readNodeHeartbeat } from '../../cluster/observe/read-kube.ts';
import { readRevision } from '../../cluster/pods/reconcile.ts';
import type { Context } from '../../core/context.ts';
import { hasCode, QuorateError } from '../../core/errors.ts';
import { count } from '../../core/terminal/format.ts';
import { waitFor } from '../../core/time/wait.ts';
import { apiPortOf } from '../../node/facts/layout.ts';
import { machinesOf } from '../../spec/types.ts';
import { newRevision } from '../restore/fence.ts';
import type { KubeadmSource } from './phases.ts';

/** A kubelet without an API waits up to a minute between its attempts. */
const DEADLINE_MS = 240_000;

export function verifyPhase(source: KubeadmSource): Phase {
  const step = (id: string, title: string, run: Step['run']): Step => ({
    id,
    lane: SERIAL_LANE,
    title,
    why: 'the cluster must work with the restored data',
    run,
  });
  return {
    id: 'prove-restore',
    title: 'Check the restored cluster',
    plan: (spec, observed, results = []) => {
      const nodes = [
        ...source.restored.flatMap(({ saved: { layout } }) => (layout.node?.kubeconfig ? layout.node.name : [])),
        // Workers use the endpoint.
        ...(source.hasEndpoint ? machinesOf(spec, 'worker') : []).flatMap(({ name }) => {
          const { node, components } = observed.machines[name]?.facts?.layout ?? {};
          return node?.kubeconfig && components?.kubelet?.pid !== undefined ? node.name : [];
        }),
      ];
      const planes = source.restored.flatMap(({ saved }) => (saved.layout.apiServer ? saved.name : []));
      return [
        step('servers', 'check that every API server is above the old revisions and reads every Secret', (ctx, tools) =>
          checkServers(ctx, tools, source, newRevision(source, results)),
        ),
        step('nodes', `check that the kubelets of ${count(nodes.length, 'node')} report`, (ctx, tools) =>
          checkNodes(ctx, tools, nodes),
        ),
        step('pods', 'check your static pods and load balancer', (ctx, tools) => awaitOwnersPods(ctx, tools, planes)),
      ];
    },
  };
}

async function checkServers(ctx: Context, { fleet }: Toolbox, { restored }: KubeadmSource, least: number) {
  const kubeconfig = await readOperatorKubeconfig(ctx, fleet);
  const isFinal = (error: unknown) => hasCode(error, 'RESTORE_UNPROVED');
  for (const { machine, saved } of restored.filter((target) => target.saved.layout.apiServer)) {
    const condition = `the API server of ${machine.name} reads every Secret`;
    await waitFor(ctx, { condition, deadlineMs: DEADLINE_MS, intervalMs: 1_000, isFinal }, async () => {
      const kube = await connectTo(ctx, fleet, kubeconfig, { host: machine.address, port: apiPortOf(saved.layout) });
      const revision = await readRevision(kube);
      if (revision < least) {
        const text = `the API server of ${machine.name} answers from revision ${revision}, below ${least}`;
        throw new QuorateError('RESTORE_UNPROVED', text);
      }
      ctx.emit('note', { text: `${machine.name} reads ${count(await countSecrets(kube), 'Secret')}` });
      return true;
    });
  }
}

/** The API server decrypts a Secret also for its metadata. */
async function countSecrets(kube: KubeClient): Promise<number> {
  let total = 0;
  const pages = paginate((after) => kube.list('Secret', { limit: 100, continue: after }, METADATA_ONLY));
  for await (const { items } of pages) total += items.length;
  return total;
}

/** The backup has Leases too, so only one that changes counts. */
async function checkNodes(ctx: Context, tools: Toolbox, nodes: readonly string[]): Promise<void> {
  const first = new Map<string, number>();
  let silent = nodes;
  await waitFor(
    ctx,
    { condition: 'every kubelet renews its Lease', deadlineMs: DEADLINE_MS, intervalMs: 2_000 },
    async () => {
      const kube = await tools.kube(ctx);
      for (const name of silent) {
        const renewedMs = await readNodeHeartbeat(kube, name);
        if (!first.has(name)) first.set(name, renewedMs);
        if (renewedMs !== first.get(name)) silent = silent.filter((other) => other !== name);
      }
      return silent.length === 0 ? true : `not yet: ${silent.join(', ')}`;
    },
  );
}
