// Faults of etcd's data: the disk is full or slow, files are damaged or deleted. Afterwards the member is replaced, as
// an operator would do.

import { applyPhases } from '../../change/engine/apply.ts';
import { replaceMember } from '../../change/own/replace-member.ts';
import type { Toolbox } from '../../change/plan/toolbox.ts';
import { joinControlPlanes } from '../../change/up/join-control-planes.ts';
import { observe } from '../../cluster/observe/observe.ts';
import type { Context } from '../../core/context.ts';
import { ifPresent } from '../../core/reading.ts';
import type { MachineSpec } from '../../spec/types.ts';
import { type ActiveFault, type Fault, numberOption, textOption } from './fault.ts';
import { componentVariables } from './process.ts';
import { scriptFault } from './script-fault.ts';
import dataDamageScript from './scripts/data-damage.sh';
import diskFullScript from './scripts/disk-full.sh';
import diskSlowScript from './scripts/disk-slow.sh';

const ofEtcd = (machine: MachineSpec) => componentVariables('etcd', machine);

/** The member is replaced afterwards: running with older data would break Raft's guarantees. */
export const diskFull = thenReplaced(
  scriptFault({
    name: 'disk-full',
    title: (targets) => `the filesystem of etcd's data on ${targets.join(', ')} is full`,
    isPreparationFelt: true,
    script: diskFullScript,
    variables: ofEtcd,
  }),
);

/** Option: `iops`. */
export const diskSlow = scriptFault({
  name: 'disk-slow',
  title: (targets, options) =>
    `etcd on ${targets.join(', ')} can write ${numberOption(options, 'iops', 10)} times a second`,
  script: diskSlowScript,
  variables: (machine, { options }) => ({ ...ofEtcd(machine), WRITES_PER_SECOND: numberOption(options, 'iops', 10) }),
});

/** Option: `what` db or all. */
export const dataDamage = thenReplaced(
  scriptFault({
    name: 'data-damage',
    title: (targets, options) =>
      textOption(options, 'what') === 'all'
        ? `etcd's data on ${targets.join(', ')} is deleted`
        : `the database file of ${targets.join(', ')} is damaged`,
    script: dataDamageScript,
    variables: (machine, { options }) => ({ ...ofEtcd(machine), DAMAGE: textOption(options, 'what') }),
  }),
);

function thenReplaced(fault: Fault): Fault {
  return {
    ...fault,
    heal: async (ctx, tools, active) => {
      await fault.heal(ctx, tools, active);
      await replaceLostMembers(ctx, tools, active);
    },
  };
}

/** Like `quorate etcd member replace`, with the same safety check. Idempotent: skips healthy voters. */
async function replaceLostMembers(ctx: Context, tools: Toolbox, { targets }: ActiveFault): Promise<void> {
  const { fleet } = tools;
  for (const { name } of targets) {
    const observed = await observe(ctx, fleet);
    const member = ifPresent(observed.etcd)?.members.find((candidate) => candidate.name === name);
    if (member?.status !== undefined && !member.isLearner) continue;
    await applyPhases(ctx, tools, observed, [
      ...(member === undefined ? [] : [replaceMember(name)]),
      joinControlPlanes,
    ]);
  }
}
