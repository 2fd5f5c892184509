import { Argument } from 'commander';
import { type ChangeOptions, type ChangeReport, changeCluster } from '../../../../change/engine/change-cluster.ts';
import { openEtcd } from '../../../../change/etcd/open-etcd.ts';
import { replaceMember, withoutMember } from '../../../../change/own/replace-member.ts';
import { PHASES } from '../../../../change/up/phases.ts';
import { runsEtcd } from '../../../../cluster/view/view.ts';
import type { Context } from '../../../../core/context.ts';
import { QuorateError } from '../../../../core/errors.ts';
import { requireLevel } from '../../../../spec/owners.ts';
import type { ClusterSpec } from '../../../../spec/types.ts';
import { changeResult, confirmPlan } from '../../../change.ts';
import type { CommandDefinition, Invocation, Result, Session } from '../../../command.ts';

export const command: CommandDefinition = {
  kind: 'EtcdMemberReplace',
  description:
    'For a member whose data is lost or damaged, whose process crashes, or which is stuck as a learner. Its API server stops after clients have moved to the others, the old member leaves etcd if the quorum allows it, and its data is moved aside (/var/lib/etcd/removed-…; every copy stays until you delete it). Then a new member joins as a learner, catches up and is promoted. For a machine that is permanently lost, use quorate machine replace.',
  examples: [
    ['quorate etcd member replace cp2', 'show the plan, and ask'],
    ['quorate etcd member replace cp2 --yes', 'skip the confirmation'],
  ],
  takes: ['cluster', 'act'],
  arguments: [new Argument('<machine>', 'the machine that runs the member')],
};

/**
 * Throws MACHINE_NOT_FOUND, ETCD_MEMBER_NOT_FOUND, MACHINE_UNREACHABLE, ETCD_UNAVAILABLE, and changeCluster's errors.
 */
export function replaceMemberOf(
  ctx: Context,
  spec: ClusterSpec,
  name: string,
  options: ChangeOptions,
): Promise<ChangeReport> {
  requireLevel(spec, 'built', 'quorate etcd member replace', `join the machine again: quorate machine replace ${name}`);
  return changeCluster(ctx, spec, { ...options, verb: 'etcd member replace' }, async ({ apply }) => {
    const etcd = await openEtcd(ctx, spec, options);
    etcd.fleet.machine(name);
    const machine = spec.machines.find((candidate) => candidate.name === name);
    if (machine === undefined || !runsEtcd(spec, machine)) {
      throw new QuorateError('ETCD_MEMBER_NOT_FOUND', `${name} is not an etcd member in cluster.yaml`);
    }
    if (etcd.observed.machines[name]?.facts === undefined) {
      throw new QuorateError('MACHINE_UNREACHABLE', `${name} is unreachable, so its etcd member cannot be replaced`, {
        hint: `start it: quorate machine start ${name}; if it is permanently lost: quorate machine replace ${name}`,
        data: { machine: name },
      });
    }
    const { report } = await apply(etcd, {
      phases: [replaceMember(name)],
      expected: (observed) => withoutMember(spec, observed, name),
      rest: PHASES,
      mode: 'repair',
    });
    return report;
  });
}

export async function run(
  session: Session,
  { args: [machine] }: Invocation<object, [machine: string]>,
): Promise<Result> {
  const confirm = confirmPlan(session);
  return changeResult(await replaceMemberOf(session.ctx, await session.spec(), machine, { confirm }));
}
