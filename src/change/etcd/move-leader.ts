import { readEtcd } from '../../cluster/etcd/etcdctl.ts';
import { moveLeader } from '../../cluster/etcd/membership.ts';
import { clusterView } from '../../cluster/view/view.ts';
import type { Context } from '../../core/context.ts';
import { QuorateError } from '../../core/errors.ts';
import { waitFor } from '../../core/time/wait.ts';
import { type RepairPhase, SERIAL_LANE } from '../plan/step.ts';
import type { Toolbox } from '../plan/toolbox.ts';
import { findHealthyVoter } from './healthy-member.ts';

/** Members agree on a new leader within an election timeout, a second or two; a busy host needs more. */
const SETTLE_DEADLINE_MS = 30_000;

/** Makes the member with this id the leader of etcd. */
export function moveLeaderTo(id: string, why: string): RepairPhase {
  return {
    id: 'move-leader',
    title: 'Transfer etcd leadership',
    needs: 'best-effort',
    plan: (spec, observed) => {
      const { leader, members } = clusterView(spec, observed);
      const heir = members.find((member) => member.id === id);
      if (leader === undefined || heir === undefined || leader.id === id) return [];
      const title = `transfer leadership from ${leader.name} to ${heir.name}`;
      return [{ id: 'move-leader', lane: SERIAL_LANE, title, why, run: (ctx, tools) => handOver(ctx, tools, id) }];
    },
  };
}

async function handOver(ctx: Context, tools: Toolbox, id: string): Promise<void> {
  const { fleet } = tools;
  const { etcd, via } = await findHealthyVoter(ctx, tools);
  const { leader } = clusterView(fleet.spec, { etcd });
  if (leader?.id === id) return;
  if (leader?.machine === undefined) {
    throw new QuorateError('ETCD_UNAVAILABLE', 'the etcd leader is not on a machine in cluster.yaml');
  }
  await moveLeader(ctx, fleet.machine(leader.machine.name), id);
  const condition = 'the members agree on the new leader';
  await waitFor(ctx, { condition, deadlineMs: SETTLE_DEADLINE_MS, intervalMs: 250 }, async () => {
    const { members } = clusterView(fleet.spec, { etcd: await readEtcd(ctx, [via]) });
    const others = members.filter(({ status, follows }) => status !== undefined && follows !== id);
    return others.length === 0 || `${others.map(({ name }) => name).join(', ')} still follow another member`;
  });
}
