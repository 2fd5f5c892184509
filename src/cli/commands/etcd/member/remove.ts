import { Argument, Option } from 'commander';
import { type ChangeOptions, changeCluster } from '../../../../change/engine/change-cluster.ts';
import { findHealthyVoter, removeEtcdMember } from '../../../../change/etcd/healthy-member.ts';
import { openEtcd, requireMember } from '../../../../change/etcd/open-etcd.ts';
import { handOverLeadership } from '../../../../change/machine/hand-over.ts';
import { type Phase, SERIAL_LANE } from '../../../../change/plan/step.ts';
import type { Toolbox } from '../../../../change/plan/toolbox.ts';
import { adviceFor } from '../../../../cluster/advice/advice.ts';
import { clusterView, type MemberView } from '../../../../cluster/view/view.ts';
import type { Context } from '../../../../core/context.ts';
import { QuorateError } from '../../../../core/errors.ts';
import { requireLevel } from '../../../../spec/owners.ts';
import type { ClusterSpec } from '../../../../spec/types.ts';
import { confirmPlan } from '../../../change.ts';
import type { CommandDefinition, Invocation, Result, Session } from '../../../command.ts';

export const command: CommandDefinition = {
  kind: 'EtcdMemberRemoval',
  description:
    'Removes a member that is left over from a lost machine, or a learner that is stuck, if etcd keeps its quorum without it. Removing a voter whose machine is in cluster.yaml needs --force, because its API server could not serve; the next apply would add it again.',
  examples: [
    ['quorate etcd member remove 8e9e05c52164694d', 'by its ID'],
    ['quorate etcd member remove 10.87.0.14', 'by its address: a learner that never started has no name'],
    ['quorate etcd member remove cp2 --force', 'although its machine is in cluster.yaml'],
  ],
  takes: ['cluster', 'act'],
  arguments: [new Argument('<member>', 'member name, ID or address, as shown by quorate etcd members')],
  options: [new Option('--force', 'remove a voter even if its machine is in cluster.yaml')],
};

export interface RemovalReport {
  readonly cluster: string;
  readonly name: string;
  readonly id: string;
  readonly wasLearner: boolean;
  readonly durationMs: number;
}

/** Throws ETCD_MEMBER_NOT_FOUND, ETCD_MEMBER_IN_USE, ETCD_UNAVAILABLE, and changeCluster's errors. */
export function removeMember(
  ctx: Context,
  spec: ClusterSpec,
  word: string,
  { force, ...options }: ChangeOptions & { readonly force: boolean },
): Promise<RemovalReport> {
  requireLevel(spec, 'manage', 'quorate etcd member remove');
  return changeCluster(ctx, spec, { ...options, verb: 'etcd member remove' }, async ({ apply }) => {
    const etcd = await openEtcd(ctx, spec, options);
    const member = requireMember(spec, clusterView(spec, etcd.observed).members, word);
    if (!force) refuseMemberInUse(spec, member);
    const { report } = await apply(etcd, { phases: [removeMemberPhase(member.id)] });
    const { name, id, isLearner } = member;
    return { cluster: spec.name, name, id, wasLearner: isLearner, durationMs: report.durationMs };
  });
}

export function refuseMemberInUse(spec: ClusterSpec, { id, machine, isLearner }: MemberView): void {
  if (machine === undefined || isLearner || !spec.machines.includes(machine)) return;
  const { name } = machine;
  throw new QuorateError('ETCD_MEMBER_IN_USE', `${name} is in cluster.yaml, and cannot serve without its etcd member`, {
    hint: adviceFor(spec).memberInUse(name),
    data: { machine: name, member: id },
  });
}

export function removeMemberPhase(id: string): Phase {
  return {
    id: 'remove-member',
    title: 'Remove a member from etcd',
    needs: 'best-effort',
    plan: (spec, observed) => {
      const member = clusterView(spec, observed).members.find((candidate) => candidate.id === id);
      if (member === undefined) return [];
      const { name, machine, isLearner } = member;
      return [
        {
          id: `${name}/remove`,
          lane: SERIAL_LANE,
          ...(machine === undefined ? {} : { machine: machine.name }),
          title: `remove the ${isLearner ? 'learner' : 'voter'} ${id} from etcd`,
          why: 'asked for',
          disruption: { machine: name, kind: 'remove' },
          run: (ctx, tools) => remove(ctx, tools, member),
        },
      ];
    },
  };
}

async function remove(ctx: Context, tools: Toolbox, member: MemberView): Promise<void> {
  const { machine, status } = member;
  if (machine !== undefined && status !== undefined) await handOverLeadership(ctx, tools.fleet.machine(machine.name));
  const { etcd, via } = await findHealthyVoter(ctx, tools, member.id);
  await removeEtcdMember(ctx, tools, etcd.members, { member, via });
}

export async function run(
  session: Session,
  { args: [member], options: { force = false } }: Invocation<{ readonly force?: boolean }, [member: string]>,
): Promise<Result> {
  const confirm = confirmPlan(session);
  const report = await removeMember(session.ctx, await session.spec(), member, { confirm, force });
  const { name, id, wasLearner } = report;
  const removed = `${wasLearner ? 'learner' : 'voter'} ${name === id ? id : `${name} (${id})`}`;
  return { data: report, text: ({ style, glyphs }) => `${style.green(glyphs.ok)} removed ${removed} from etcd` };
}
