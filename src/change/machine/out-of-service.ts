// Moves everything that clients use off a machine before its reboot, and back afterwards. All of it is idempotent.
import { CORDON_MARK, cordonNode, uncordonNode } from '../../cluster/kube/cordon.ts';
import { patchNode } from '../../cluster/kube/nodes.ts';
import { named, readNodes } from '../../cluster/kube/read.ts';
import { readNode } from '../../cluster/kube/read-node.ts';
import { runsEtcd } from '../../cluster/view.ts';
import type { Context } from '../../core/context.ts';
import { findByName } from '../../core/per-object.ts';
import { sleep, waitFor } from '../../core/wait.ts';
import { EXCLUDE_FROM_LOAD_BALANCERS, EXCLUDED_FOR_REBOOT } from '../../node/node-labels.ts';
import { type ClusterSpec, isNode, loadBalancers, type MachineSpec, workloadMachines } from '../../spec/types.ts';
import type { Toolbox } from '../toolbox.ts';
import { handOverLeadership } from './apply-change.ts';
import { returnToBalancers, takeOutOfBalancers } from './balancer-rotation.ts';
import { cordonAndDrain, cordonOf } from './drain-node.ts';
import { awaitBalancer } from './external-balancer.ts';
import { handOverLeases } from './hand-over-leases.ts';
import { evictAllButLastReplicas } from './last-replicas.ts';

/** For MetalLB to announce its addresses from another node, and for neighbours to learn that. */
const ANNOUNCEMENT_MS = 2_000;
/** VRRP needs less than a second. */
const VIRTUAL_IP_DEADLINE_MS = 15_000;

/** A single node is not drained: its pods have nowhere to go. */
export function isDrained(spec: ClusterSpec, machine: MachineSpec): boolean {
  return isNode(machine) && spec.machines.filter(isNode).length > 1;
}

/** Cordons and drains the node, and takes it out of the load balancers of Services. Throws DRAIN_BLOCKED. */
export async function moveWorkloads(ctx: Context, tools: Toolbox, machine: MachineSpec): Promise<void> {
  const { name } = machine;
  const { spec } = tools.fleet;
  if (!isDrained(spec, machine)) return;
  const kube = await tools.kube(ctx);
  const nodes = await readNodes(kube, named(name));
  if (cordonOf(nodes, machine) === 'none') await cordonNode(kube, name, CORDON_MARK);
  const hasHeir = workloadMachines(spec).some((other) => other.name !== name);
  if (hasHeir) await evictAllButLastReplicas(ctx, kube, name);
  await cordonAndDrain(ctx, tools, name, true);
  // The label also keeps addresses away after the boot, until the node forwards packets again.
  if (!hasHeir || findByName(nodes, name)?.labels[EXCLUDE_FROM_LOAD_BALANCERS] !== undefined) return;
  await patchNode(kube, name, { labels: { [EXCLUDE_FROM_LOAD_BALANCERS]: EXCLUDED_FOR_REBOOT } });
  await sleep(ANNOUNCEMENT_MS, ctx);
}

/** Hands over etcd's leadership, the leases and the virtual IP, and stops new connections to the API server. */
export async function handOverRoles(ctx: Context, tools: Toolbox, machine: MachineSpec): Promise<void> {
  const { fleet } = tools;
  await handOverVirtualIp(ctx, tools, machine.name);
  if (runsEtcd(fleet.spec, machine)) await handOverLeadership(ctx, fleet.machine(machine.name));
  if (isBalanced(tools, machine)) await handOverLeases(ctx, tools, machine.name);
  if (isBalanced(tools, machine)) await takeOutOfBalancers(ctx, tools, machine.name);
}

/** Undoes both. A cordon or label that the owner has set stays. */
export async function returnToService(ctx: Context, tools: Toolbox, machine: MachineSpec): Promise<void> {
  if (isBalanced(tools, machine)) await returnToBalancers(ctx, tools, machine.name);
  if (isNode(machine)) await returnNode(ctx, tools, machine.name);
  if (isBalanced(tools, machine)) await awaitBalancer(ctx, tools.fleet, [machine.name]);
}

export async function returnNode(ctx: Context, tools: Toolbox, name: string): Promise<void> {
  const kube = await tools.kube(ctx);
  const { labels, cordonedFor } = await readNode(kube, name);
  if (cordonedFor === CORDON_MARK) await uncordonNode(kube, name);
  if (labels[EXCLUDE_FROM_LOAD_BALANCERS] === EXCLUDED_FOR_REBOOT)
    await patchNode(kube, name, { labels: { [EXCLUDE_FROM_LOAD_BALANCERS]: null } });
}

/** Its clients have another API server to go to. */
export function isBalanced({ fleet }: Pick<Toolbox, 'fleet'>, { role }: MachineSpec): boolean {
  return role === 'control-plane' && fleet.controlPlanes.length > 1;
}

/** keepalived resigns when it stops, and starts as a backup. So a restart leaves nothing to undo. */
async function handOverVirtualIp(ctx: Context, { fleet }: Toolbox, name: string): Promise<void> {
  const { vip } = fleet.spec.endpoint;
  const balancers = loadBalancers(fleet.spec).map((machine) => machine.name);
  const holds = async (machine: string) =>
    (await fleet.machine(machine).exec(ctx, ['ip', '-4', '-o', 'address', 'show', 'to', `${vip}/32`])).stdout !== '';
  if (vip === undefined || balancers.length < 2 || !balancers.includes(name) || !(await holds(name))) return;
  await fleet.machine(name).exec(ctx, ['systemctl', 'restart', 'keepalived.service']);
  const others = balancers.filter((other) => other !== name);
  const wait = {
    condition: `another machine has taken the virtual IP from ${name}`,
    deadlineMs: VIRTUAL_IP_DEADLINE_MS,
  };
  await waitFor(ctx, wait, async () => {
    const held = await Promise.all(others.map((other) => holds(other).catch(() => false)));
    return (held.includes(true) && !(await holds(name))) || `keepalived on ${others.join(', ')} has not taken over`;
  });
}
