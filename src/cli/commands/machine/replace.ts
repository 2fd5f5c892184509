import { Argument } from 'commander';
import { type ChangeOptions, type ChangeReport, changeCluster } from '../../../change/engine/change-cluster.ts';
import { modeFor } from '../../../change/lifecycle/out-of-service.ts';
import { isDead } from '../../../change/lifecycle/retire.ts';
import { machineNamed, openCluster } from '../../../change/open/open-cluster.ts';
import { PHASES } from '../../../change/up/phases.ts';
import { retirePhase, withoutMachine } from '../../../change/up/retire-machine.ts';
import type { Context } from '../../../core/context.ts';
import { forgetMachineFaults } from '../../../drills/heal.ts';
import type { ClusterSpec } from '../../../spec/types.ts';
import { BUNDLE_OPTIONS, type BundleFlags, bundleFromFlags } from '../../bundle/options.ts';
import { changeResult, confirmPlan } from '../../change.ts';
import type { CommandDefinition, Invocation, Result, Session } from '../../command.ts';
import { confirmOption } from '../../options/global-options.ts';

export const command: CommandDefinition = {
  kind: 'MachineReplace',
  description:
    'Removes what is left of a machine from the cluster and creates a new machine with the same name. Its etcd member is removed only if etcd keeps its quorum. It works for every machine, reachable or not. An unreachable machine with stateful pods must be off: a trusted fence device switches it off, or you confirm its name. The volumes of a local machine are deleted with its disk, so you confirm each claim.',
  examples: [
    ['quorate machine replace cp2', 'its disk is lost, or the whole machine'],
    ['quorate machine replace cp2 --yes', 'skip the confirmation'],
    ['quorate machine replace worker1 --yes --confirm worker1', 'it ran a database, and you have seen that it is off'],
    ['quorate machine replace worker1 --yes --confirm shop/cache', 'a local machine: give up the data of this claim'],
  ],
  takes: ['cluster', 'act'],
  arguments: [new Argument('<machine>', 'its name')],
  options: [confirmOption(), ...BUNDLE_OPTIONS],
};

/** Throws MACHINE_NOT_FOUND, ETCD_UNAVAILABLE, and changeCluster's errors. */
export function replaceMachine(
  ctx: Context,
  spec: ClusterSpec,
  name: string,
  options: ChangeOptions,
): Promise<ChangeReport> {
  return changeCluster(ctx, spec, { ...options, verb: 'machine replace' }, async ({ apply }) => {
    const cluster = await openCluster(ctx, spec, options);
    const { fleet, observed } = cluster;
    const machine = machineNamed(fleet, name);
    const { report } = await apply(cluster, {
      phases: [
        retirePhase(spec, observed, `Remove ${name}`, { machine, why: 'it is being replaced', isReplaced: true }),
      ],
      mode: isDead(spec, observed, machine) ? 'repair' : modeFor(spec, observed, machine),
      expected: (seen) => withoutMachine(spec, seen, name, fleet.provider !== undefined),
      rest: PHASES,
    });
    if (fleet.provider) await forgetMachineFaults(ctx, spec.name, name);
    return report;
  });
}

export async function run(
  session: Session,
  { args: [machine], options }: Invocation<BundleFlags, [machine: string]>,
): Promise<Result> {
  const settings = { ...bundleFromFlags(options), confirm: confirmPlan(session) };
  const spec = await session.spec({ isStrict: true });
  return changeResult(await replaceMachine(session.ctx, spec, machine, settings));
}
