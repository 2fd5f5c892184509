import { CORDON_MARK, cordonNode } from '../../cluster/kube/cordon.ts';
import { DRAIN_DEADLINE_MS, drainNode } from '../../cluster/kube/drain.ts';
import type { ObservedNode } from '../../cluster/kube/types.ts';
import type { Context } from '../../core/context.ts';
import type { MachineSpec } from '../../spec/types.ts';
import type { Toolbox } from '../toolbox.ts';

/** owner: a user cordoned the node, and it stays cordoned. change: an interrupted run left it cordoned. */
type Cordon = 'none' | 'owner' | 'change';

export function cordonOf(nodes: readonly ObservedNode[] = [], machine: MachineSpec): Cordon {
  const node = nodes.find(({ name }) => name === machine.name);
  if (node === undefined || node.schedulable) return 'none';
  return node.cordonedFor === CORDON_MARK ? 'change' : 'owner';
}

/** Cordons a node for a change and moves its pods elsewhere. */
export async function cordonAndDrain(ctx: Context, tools: Toolbox, name: string, isCordoned: boolean): Promise<void> {
  const kube = await tools.kube(ctx);
  if (!isCordoned) await cordonNode(kube, name, CORDON_MARK);
  await drainNode(ctx, kube, name, { deadlineMs: DRAIN_DEADLINE_MS, force: false });
}
