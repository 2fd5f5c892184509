// A worker becomes a control plane in place. Nothing is drained or reset, so its pods keep their volumes.
import { mergePatch } from '../../../cluster/kube/resources.ts';
import { isJoining } from '../../../cluster/view/kubeadm-joins.ts';
import type { Context } from '../../../core/context.ts';
import type { Machine } from '../../../machines/machine.ts';
import type { MachineFacts } from '../../../node/facts/facts.ts';
import type { Layout } from '../../../node/facts/layout.ts';
import { JOINING_PATH } from '../../../node/paths.ts';
import { scriptArgv } from '../../../node/scripts/script.ts';
import type { Toolbox } from '../../plan/toolbox.ts';
import { runWithFiles } from '../host.ts';
import demoteScript from './demote.sh';

export const CONTROL_PLANE = 'node-role.kubernetes.io/control-plane';
/** kubeadm sets it. MetalLB and cloud load balancers would leave the node out. */
const NO_BALANCERS = 'node.kubernetes.io/exclude-from-external-load-balancers';
export const WAS_NODE = 'was a node';

/** For a machine that is joining: whether it was a worker before. */
export async function wasNode(ctx: Context, host: Machine, facts: MachineFacts | undefined): Promise<boolean> {
  const mark = isJoining(facts) ? await host.readFile(ctx, JOINING_PATH) : undefined;
  return mark !== undefined && Buffer.from(mark).toString().split('\n').includes(WAS_NODE);
}

/** Lets ordinary pods run on a control plane, and receive traffic there. */
export async function openForWorkloads(ctx: Context, tools: Toolbox, name: string): Promise<void> {
  const kube = await tools.kube(ctx);
  const taints = (await kube.get('Node', { name })).spec?.taints ?? [];
  const kept = taints.filter(({ key }) => key !== CONTROL_PLANE);
  const body = {
    metadata: { labels: { [NO_BALANCERS]: null } },
    ...(kept.length < taints.length && { spec: { taints: kept } }),
  };
  await kube.patch(`let ${name} run workloads`, 'Node', { name }, mergePatch(body));
}

/** Call it only after the etcd member has left. `layout`: of a control plane. Throws COMMAND_FAILED. */
export async function demote(ctx: Context, tools: Toolbox, name: string, { pkiDir, member }: Layout): Promise<void> {
  const labels = { [CONTROL_PLANE]: null, [NO_BALANCERS]: null };
  await (await tools.kube(ctx)).patch(`make ${name} a worker`, 'Node', { name }, mergePatch({ metadata: { labels } }));
  const argv = scriptArgv(demoteScript, [pkiDir, member?.dataDir ?? '']);
  await runWithFiles(ctx, tools.fleet.machine(name), 'undoing the promotion', argv, []);
}
