import { Argument } from 'commander';
import { rebalanceWorkloads } from '../../change/applications/rebalance-workloads.ts';
import { type ChangeOptions, type ChangeReport, changeCluster } from '../../change/engine/change-cluster.ts';
import { refuseForeignMachines } from '../../change/engine/guards/hosts.ts';
import { machineNamed, openCluster } from '../../change/open/open-cluster.ts';
import { retirePhase } from '../../change/up/retire-machine.ts';
import { wipeForeign } from '../../change/up/wipe-foreign.ts';
import type { Context } from '../../core/context.ts';
import { FAMILIES } from '../../core/error-codes.ts';
import { forgetMachineFaults } from '../../drills/heal.ts';
import { requireLevel } from '../../spec/owners.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import { confirmPlan } from '../change.ts';
import type { CommandDefinition, Invocation, Result, Session } from '../command.ts';
import { confirmOption, wipeForeignOption } from '../options/global-options.ts';
import { rebalanceLines } from '../screens/rebalance.ts';
import { volumeResults } from '../screens/volumes.ts';

export const command: CommandDefinition = {
  kind: 'Reset',
  description:
    'Drains a machine, removes its etcd member if etcd keeps its quorum, deletes its Node, and removes all cluster files and data from it. A machine that quorate created is destroyed; on other hosts Debian packages and local volumes stay. The plan names the volumes on the machine. Giving up a volume needs the name of its claim, and freeing the stateful pods of an unreachable machine needs the name of the machine: --yes is not enough. The machine is still in cluster.yaml, so the next quorate up adds it again.',
  examples: [
    ['quorate reset worker2', ''],
    ['quorate reset worker2 --yes --confirm shop/cache', 'give up the data of this claim, and of no other'],
    ['quorate reset worker2 --wipe-foreign worker2', 'even if another cluster is on it'],
    ['quorate machine replace cp2', 'reset and re-create a machine in one step'],
  ],
  takes: ['cluster', 'act'],
  diagnosesWaits: false,
  arguments: [new Argument('<machine>', 'its name')],
  options: [confirmOption(), wipeForeignOption()],
};

export interface ResetOptions extends ChangeOptions {
  /** Machines from which another cluster's data may be deleted. */
  readonly wipeForeign?: readonly string[];
}

/** Throws MACHINE_NOT_FOUND, FOREIGN_MACHINE, ETCD_UNAVAILABLE, and changeCluster's errors. */
export function resetMachine(
  ctx: Context,
  spec: ClusterSpec,
  name: string,
  options: ResetOptions,
): Promise<ChangeReport> {
  return changeCluster(ctx, spec, { ...options, verb: 'reset' }, async ({ apply }) => {
    const cluster = await openCluster(ctx, spec, options);
    const { fleet, observed } = cluster;
    const machine = machineNamed(fleet, name);
    refuseForeignMachines(spec, observed, `reset ${name}`);
    if (observed.machines[name]?.facts?.foreign !== undefined) {
      requireLevel(spec, 'built', `wiping another cluster from ${name}`, `on ${name}: kubeadm reset`);
      // The machine is not part of this cluster, which may not even exist.
      return (await apply(cluster, { phases: [wipeForeign], mode: 'recovery' })).report;
    }
    const { report } = await apply(cluster, {
      phases: [retirePhase(spec, observed, `Reset ${name}`, { machine, why: 'requested' }), rebalanceWorkloads],
    });
    if (fleet.provider) await forgetMachineFaults(ctx, spec.name, name);
    return report;
  });
}

export async function run(
  session: Session,
  { args: [name], options }: Invocation<Pick<ResetOptions, 'wipeForeign'>, [name: string]>,
): Promise<Result> {
  const confirm = confirmPlan(session);
  const report = await resetMachine(session.ctx, await session.spec(), name, { ...options, confirm });
  const left = `${name} has left cluster ${report.cluster}`;
  const isUnresponsive = report.skipped.some((machine) => machine.name === name);
  const text: Result['text'] = (theme) => {
    const { style, glyphs } = theme;
    const hasVolumes = report.volumes?.some(({ data }) => data === 'orphaned');
    const verdict = isUnresponsive
      ? `${style.yellow(glyphs.warning)} ${left}; it was unreachable, so its disk still has data`
      : `${style.green(glyphs.ok)} ${left} and is clean${hasVolumes ? ', except for its volumes' : ''}`;
    return [verdict, ...volumeResults(report.volumes, theme), ...rebalanceLines(report, theme)].join('\n');
  };
  return { data: report, text, ...(isUnresponsive ? { exitCode: FAMILIES.incomplete } : {}) };
}
