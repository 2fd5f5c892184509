// Restarts the pods that have their node's old address.

import type { V1Pod } from '../../cluster/kube/api-types.ts';
import { unlessMissing } from '../../cluster/kube/client.ts';
import { mergePatch } from '../../cluster/kube/resources.ts';
import { readNode } from '../../cluster/observe/read-node.ts';
import { hasEnded, isMirrorPod, podsOnNode } from '../../cluster/pods/pods.ts';
import type { Context } from '../../core/context.ts';
import { hasCode } from '../../core/errors.ts';
import { waitFor } from '../../core/time/wait.ts';
import { runScript } from '../../node/scripts/script.ts';
import type { MachineSpec } from '../../spec/types.ts';
import type { Step } from '../plan/step.ts';
import type { Toolbox } from '../plan/toolbox.ts';
import restartPods from './restart-pods.sh';

/**
 * A kubelet takes the address for its pods from the Node, so pods that start before it has updated the Node get the old
 * one. They restart in place: a new pod might need an admission webhook, and that needs the pod network.
 */
export function restartPodsStep(machine: MachineSpec): Step {
  const { name } = machine;
  return {
    id: `${name}/pods`,
    lane: name,
    machine: name,
    title: "restart the pods that use the host's network or address",
    why: 'they read the address when they start',
    run: async (ctx, tools) => {
      await awaitNodeAddress(ctx, tools, machine);
      const pods = (await podsOnNode(await tools.kube(ctx), name)).filter(holdsNodeAddress);
      const uids = pods.flatMap(({ metadata }) => metadata?.uid ?? []);
      await runScript(ctx, tools.fleet.machine(name), restartPods, uids, { timeoutMs: 120_000 });
    },
  };
}

/** A kubelet that reaches the API reports its address within seconds. */
const KUBELET_MS = 45_000;

/** A kubelet that is broken, or whose own API server is down, must not hold up the other hosts. */
async function awaitNodeAddress(ctx: Context, tools: Toolbox, { name, address, address6 }: MachineSpec): Promise<void> {
  const condition = `the Node ${name} has the address ${address}`;
  try {
    await waitFor(ctx, { condition, deadlineMs: KUBELET_MS, intervalMs: 1_000 }, async () => {
      const node = await readNode(await tools.kube(ctx), name);
      return node.address === address || `it has ${node.address}`;
    });
  } catch (error) {
    if (!hasCode(error, 'WAIT_TIMED_OUT') || ctx.signal.aborted) throw error;
    const internal = [address, address6 ?? []].flat().map((one) => ({ type: 'InternalIP', address: one }));
    const patch = mergePatch({ status: { addresses: [...internal, { type: 'Hostname', address: name }] } });
    const kube = await tools.kube(ctx);
    await unlessMissing(kube.patch(`set the address of node ${name}`, 'Node', { name, subresource: 'status' }, patch));
    ctx.emit('warning', {
      text: `the kubelet of ${name} has not reported ${address}, so quorate wrote it to the Node`,
    });
  }
}

/** Static pods have the address in their manifests. A pod with another restart policy might not start again. */
export function holdsNodeAddress(pod: V1Pod): boolean {
  const { hostNetwork = false, restartPolicy = 'Always', containers = [], initContainers = [] } = pod.spec ?? {};
  if (hasEnded(pod) || restartPolicy !== 'Always' || isMirrorPod(pod)) return false;
  const variables = [...initContainers, ...containers].flatMap(({ env = [] }) => env);
  return hostNetwork || variables.some(({ valueFrom }) => valueFrom?.fieldRef?.fieldPath.startsWith('status.hostIP'));
}
