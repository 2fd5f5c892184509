// An upgrade of five machines, while clients write.
import type { Context } from '../../src/core/context.ts';
import { waitFor } from '../../src/core/time/wait.ts';
import { type Api, endpointClient, openApi, read } from '../api.ts';
import { watchFinish } from '../finish-line.ts';
import { cpuTimeMs } from '../host.ts';
import { onMachines } from '../machines.ts';
import type { Figures } from '../report.ts';
import { benchCluster, VERSION } from '../spec.ts';
import type { Tool } from '../tool.ts';
import { whileWriting } from '../writers.ts';
import { buildCluster } from './build.ts';

export function measureUpgrade(ctx: Context, tool: Tool, version: string): Promise<Figures> {
  const to = benchCluster({ ...tool, version: VERSION }).spec;
  const from = benchCluster({ ...tool, version });
  const measure = async (fleet: Api['fleet']): Promise<Figures> => {
    await buildCluster(ctx, fleet, tool);
    const api = await openApi(ctx, fleet);
    let times: Figures = {};
    const { fresh, kept } = await whileWriting(ctx, api, { intervalMs: 200 }, async () => {
      const [startMs, spentMs] = [Date.now(), cpuTimeMs()];
      await tool.upgrade(ctx, fleet, to);
      const wait = { condition: `all components run ${VERSION}`, deadlineMs: 300_000 };
      await waitFor(ctx, wait, () => isUpgraded(api, version));
      await watchFinish(ctx, fleet);
      times = {
        '**the whole upgrade**, s': (Date.now() - startMs) / 1000,
        'CPU time of the host, s': (cpuTimeMs() - spentMs) / 1000,
      };
    });
    return {
      ...times,
      'requests sent': fresh.sent + kept.sent,
      'requests failed': fresh.failed + kept.failed,
      'longest outage, new connections, s': fresh.gapMs / 1000,
      'longest outage, kept connection, s': kept.gapMs / 1000,
    };
  };
  // quorate loads images itself. kubeadm would pull them from a registry.
  return onMachines(ctx, from, measure, tool.program ? from.spec : to);
}

interface Listed {
  readonly items: readonly {
    readonly metadata: { readonly name: string };
    readonly spec: { readonly containers?: readonly { readonly image: string }[] };
    readonly status: { readonly nodeInfo?: { readonly kubeletVersion: string } };
  }[];
}

/** Kubelets, the control plane and kube-proxy. */
async function isUpgraded(api: Api, from: string): Promise<true | string> {
  const paths = ['/api/v1/nodes', '/api/v1/namespaces/kube-system/pods'];
  const lists = await Promise.all(paths.map((path) => read<Listed>(endpointClient(api), path)));
  const old = lists
    .flatMap(({ items }) => items)
    .find(({ spec, status }) => (status.nodeInfo?.kubeletVersion ?? spec.containers?.[0]?.image)?.endsWith(from));
  return old === undefined || `${old.metadata.name} runs ${from}`;
}
