import { Argument } from 'commander';
import { type ChangeOptions, changeCluster } from '../../../change/engine/change-cluster.ts';
import { moveLeaderTo } from '../../../change/etcd/move-leader.ts';
import { openEtcd, requireMember } from '../../../change/etcd/open-etcd.ts';
import type { Observation } from '../../../cluster/observed.ts';
import { clusterView, type MemberView } from '../../../cluster/view/view.ts';
import type { Context } from '../../../core/context.ts';
import { QuorateError } from '../../../core/errors.ts';
import type { ClusterSpec } from '../../../spec/types.ts';
import type { CommandDefinition, Invocation, Result, Session } from '../../command.ts';

export const command: CommandDefinition = {
  kind: 'EtcdLeader',
  description:
    "Transfers etcd leadership to the member you name, or to the healthiest follower. There is no election and no write fails. Use it before you work on the leader's machine.",
  examples: [
    ['quorate etcd move-leader', 'to the healthiest follower'],
    ['quorate etcd move-leader cp2', 'to this member'],
  ],
  takes: ['cluster', 'act'],
  arguments: [new Argument('[member]', 'member name, ID or address')],
};

export interface LeaderReport {
  readonly cluster: string;
  readonly from?: string;
  readonly to: string;
  /** false: the member was already the leader. */
  readonly moved: boolean;
  readonly durationMs: number;
}

/** Needs no confirmation, because clients do not notice. Throws ETCD_MEMBER_NOT_FOUND, ETCD_UNAVAILABLE. */
export function moveLeadership(
  ctx: Context,
  spec: ClusterSpec,
  word: string | undefined,
  options: ChangeOptions = {},
): Promise<LeaderReport> {
  return changeCluster(ctx, spec, { ...options, verb: 'etcd move-leader' }, async ({ apply }) => {
    const etcd = await openEtcd(ctx, spec, options);
    const { leader } = clusterView(spec, etcd.observed);
    const heir = chooseLeader(spec, etcd.observed, word);
    const why = word === undefined ? 'it is the healthiest follower' : 'requested';
    const { report } = await apply(etcd, { phases: [moveLeaderTo(heir.id, why)] });
    return {
      cluster: spec.name,
      ...(leader === undefined ? {} : { from: leader.name }),
      to: heir.name,
      moved: report.changes > 0,
      durationMs: report.durationMs,
    };
  });
}

/**
 * The member named, or the follower with the fewest errors and alarms and the longest log. Throws
 * ETCD_MEMBER_NOT_FOUND, and ETCD_UNAVAILABLE when no member can lead.
 */
export function chooseLeader(spec: ClusterSpec, observed: Observation, word?: string): MemberView {
  const { members, leader } = clusterView(spec, observed);
  if (word !== undefined) {
    const member = requireMember(spec, members, word);
    if (member.status !== undefined && !member.isLearner) return member;
    const why = member.isLearner ? 'a learner, which does not vote' : 'down';
    throw new QuorateError('ETCD_UNAVAILABLE', `${member.name} cannot become the leader: it is ${why}`, {
      hint: 'check the members: quorate etcd status',
    });
  }
  const problems = ({ alarms, status }: MemberView) => (status?.errors.length ?? 0) + alarms.length;
  const applied = ({ status }: MemberView) => status?.raftAppliedIndex ?? status?.raftIndex ?? 0;
  const [heir] = members
    .filter(({ id, isLearner, status }) => status !== undefined && !isLearner && id !== leader?.id)
    .sort((a, b) => problems(a) - problems(b) || applied(b) - applied(a) || a.name.localeCompare(b.name));
  if (heir !== undefined) return heir;
  throw new QuorateError('ETCD_UNAVAILABLE', 'cannot move the leader: no follower responds', {
    hint: 'see the members: quorate etcd status',
  });
}

export async function run(
  session: Session,
  { args: [member] }: Invocation<object, [member?: string]>,
): Promise<Result> {
  const report = await moveLeadership(session.ctx, await session.spec(), member);
  const { from, to, moved } = report;
  const text = moved
    ? `${to} is now the leader${from === undefined ? '' : ` (was ${from})`}`
    : `${to} is already the leader`;
  return { data: report, text: ({ style, glyphs }) => `${style.green(glyphs.ok)} ${text}` };
}
