// Whether a rebooted machine serves again. The API shows the state of the former boot for a while, so it is compared
// with the machine.

import { readMemberStatus } from '../../../cluster/etcd/membership.ts';
import type { V1Pod } from '../../../cluster/kube/api-types.ts';
import { whyNotReady } from '../../../cluster/kube/probe.ts';
import { awaitsNetwork } from '../../../cluster/nodes/without-network.ts';
import { readNode } from '../../../cluster/observe/read-node.ts';
import { isDaemonSetPod, isMirrorPod, isReady, podName, podsOnNode } from '../../../cluster/pods/pods.ts';
import { readRunningContainers } from '../../../cluster/pods/running-containers.ts';
import { runsEtcd } from '../../../cluster/view/view.ts';
import type { Context } from '../../../core/context.ts';
import { hasCode } from '../../../core/errors.ts';
import { throwIfAborted, waitFor } from '../../../core/time/wait.ts';
import { isNode, loadBalancers, type MachineSpec } from '../../../spec/types.ts';
import { rebootFailed } from '../../machine/boot.ts';
import type { Toolbox } from '../../plan/toolbox.ts';

/** etcd reads its whole database, and Cilium compiles its programs. */
const HEALTHY_DEADLINE_MS = 600_000;
/** In a list of what is unhealthy: the node waits for its owner's pod network. */
const NO_NETWORK = 'pod network';

/** What does not work before the reboot, and so cannot be expected after it. */
export async function unhealthyBefore(ctx: Context, tools: Toolbox, machine: MachineSpec): Promise<string[]> {
  if (!isNode(machine)) return [];
  const node = await readNode(await tools.kube(ctx), machine.name);
  const pods = await unreadyDaemons(ctx, tools, machine.name);
  return [...(awaitsNetwork(tools.fleet.spec, node) ? [NO_NETWORK] : []), ...pods];
}

/** Throws REBOOT_FAILED. */
export async function awaitServing(
  ctx: Context,
  tools: Toolbox,
  machine: MachineSpec,
  bootId: string,
  unreadyBefore: readonly string[],
): Promise<void> {
  const { name } = machine;
  const wait = { condition: `${name} is healthy again`, deadlineMs: HEALTHY_DEADLINE_MS, intervalMs: 1_000 };
  try {
    // A component that crashes is up for moments in between.
    await waitFor(ctx, { ...wait, successes: 3 }, async () => {
      const problem = await serverProblem(ctx, tools, machine);
      return (
        problem ?? (isNode(machine) ? await nodeProblem(ctx, tools, name, bootId, unreadyBefore) : undefined) ?? true
      );
    });
  } catch (error) {
    throwIfAborted(ctx);
    throw hasCode(error, 'WAIT_TIMED_OUT') ? rebootFailed(name, error.message, error) : error;
  }
}

async function serverProblem(ctx: Context, tools: Toolbox, machine: MachineSpec): Promise<string | undefined> {
  const { spec } = tools.fleet;
  const remote = tools.fleet.machine(machine.name);
  if (runsEtcd(spec, machine) && !(await readMemberStatus(ctx, remote)).knowsLeader)
    return 'its etcd member has no leader';
  if (machine.role === 'control-plane') {
    const probe = await tools.probe(ctx, remote.address);
    if (!probe.ready) return whyNotReady(probe);
  }
  if (!loadBalancers(spec).some(({ name }) => name === machine.name)) return undefined;
  for (const unit of [spec.loadBalancer.type, 'keepalived']) {
    const { exitCode } = await remote.exec(ctx, ['systemctl', '-q', 'is-active', unit], { allowFailure: true });
    if (exitCode !== 0) return `${unit} is not running`;
  }
  return undefined;
}

async function nodeProblem(
  ctx: Context,
  tools: Toolbox,
  name: string,
  bootId: string,
  unreadyBefore: readonly string[],
): Promise<string | undefined> {
  const node = await readNode(await tools.kube(ctx), name);
  if (node.bootId !== bootId) return 'its kubelet has not reported since the boot';
  if (!node.ready && !(unreadyBefore.includes(NO_NETWORK) && awaitsNetwork(tools.fleet.spec, node)))
    return `its node is not Ready: ${node.reason ?? 'no reason given'}`;
  const unready = (await unreadyDaemons(ctx, tools, name)).filter((one) => !unreadyBefore.includes(one));
  return unready.length === 0 ? undefined : `not ready: ${unready.join(', ')}`;
}

/** Static pods, and DaemonSets such as the pod network. A DaemonSet's pod may get a new name at a reboot. */
async function unreadyDaemons(ctx: Context, tools: Toolbox, node: string): Promise<readonly string[]> {
  const pods = await podsOnNode(await tools.kube(ctx), node);
  const runs = await readRunningContainers(ctx, tools.fleet.machine(node));
  const works = (pod: V1Pod) => isReady(pod) && runs(pod);
  const daemons = pods.flatMap((pod) => {
    if (isMirrorPod(pod)) return [{ name: podName(pod), pod }];
    const owner = pod.metadata?.ownerReferences?.find(({ controller }) => controller);
    return isDaemonSetPod(pod) ? [{ name: `DaemonSet ${pod.metadata?.namespace}/${owner?.name}`, pod }] : [];
  });
  const working = new Set(daemons.filter(({ pod }) => works(pod)).map(({ name }) => name));
  return [...new Set(daemons.map(({ name }) => name))].filter((name) => !working.has(name));
}
