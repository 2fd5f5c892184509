// Reboots one machine of a running cluster. Whatever an interrupted run has done is not done again.
import { runsEtcd } from '../../cluster/view.ts';
import type { Context } from '../../core/context.ts';
import { count } from '../../core/terminal/format.ts';
import { distributionOf, packageManagerOf } from '../../machines/distribution.ts';
import type { MachineFacts } from '../../node/facts.ts';
import type { ClusterSpec, MachineSpec } from '../../spec/types.ts';
import type { Disruption } from '../step.ts';
import type { Toolbox } from '../toolbox.ts';
import { awaitServing, unhealthyBefore } from './await-rebooted.ts';
import { returnToBalancers } from './balancer-rotation.ts';
import { awaitBoot, type Boot, readBoot, reboot } from './boot.ts';
import { terminateApiServer } from './external-balancer.ts';
import { handOverRoles, isBalanced, moveWorkloads, returnToService } from './out-of-service.ts';
import { type RebootEntry, readProgress, writeProgress } from './reboot-progress.ts';

export interface RebootSettings {
  /** Only machines that say that they need a reboot, after any upgrade of packages. */
  readonly ifRequired?: boolean;
  readonly upgradePackages?: boolean;
}

export interface RebootResult {
  readonly name: string;
  readonly rebooted: boolean;
  /** How many packages were upgraded. Only with upgradePackages. */
  readonly upgraded?: number;
}

type Entry = Omit<RebootEntry, 'at'>;

export function rebootDisruption(spec: ClusterSpec, machine: MachineSpec): Disruption | undefined {
  const serves = runsEtcd(spec, machine) || machine.role === 'control-plane';
  return serves ? { machine: machine.name, kind: 'restart' } : undefined;
}

/** Throws REBOOT_FAILED, PACKAGE_UPGRADE_FAILED, DRAIN_BLOCKED, and the errors of the quorum gate. */
export async function rebootMachine(
  ctx: Context,
  tools: Toolbox,
  machine: MachineSpec,
  settings: RebootSettings,
  os?: MachineFacts['os'],
): Promise<RebootResult> {
  const { name } = machine;
  const { fleet } = tools;
  const remote = fleet.machine(name);
  let entry: Entry = (await readProgress(await tools.kube(ctx))).get(name) ?? { stage: 'waiting' };
  const record = async (change: Partial<Entry>) => {
    entry = { ...entry, ...change };
    await writeProgress(await tools.kube(ctx), { [name]: entry });
  };
  let boot = await (entry.stage === 'started' ? awaitBoot(ctx, fleet, machine) : readBoot(ctx, remote));
  const isUpgradeDue = () => settings.upgradePackages === true && entry.upgraded === undefined;
  const isRebooted = () => entry.bootId !== undefined && entry.bootId !== boot.id;
  const isRebootDue = ({ required }: Boot) => !isRebooted() && (!settings.ifRequired || required !== undefined);

  // Downloads come first: they may fail or take long, and the machine still serves.
  const packages =
    entry.stage !== 'done' && isUpgradeDue()
      ? await packageManagerOf(name, os).downloadUpgrades(ctx, fleet.spec, remote)
      : [];
  if (entry.stage !== 'done' && (packages.length > 0 || isRebootDue(boot))) {
    const unhealthy = entry.unhealthy ?? (await unhealthyBefore(ctx, tools, machine));
    await record({ stage: 'started', bootId: boot.id, unhealthy });
    await whileOutOfService(ctx, tools, machine, async () => {
      if (packages.length > 0) {
        ctx.emit('note', { text: `${name}: upgrading ${count(packages.length, 'package')}: ${packages.join(' ')}` });
        await packageManagerOf(name, os).installUpgrades(ctx, remote);
      }
      if (isUpgradeDue()) await record({ upgraded: packages.length });
      await distributionOf(os).packages?.awaitIdle(ctx, remote);
      if (isRebootDue(await readBoot(ctx, remote))) boot = await shutDownAndBoot(ctx, tools, machine, boot.id);
    });
  }
  if (entry.stage === 'started') {
    await awaitServing(ctx, tools, machine, boot.id, entry.unhealthy ?? []);
    await returnToService(ctx, tools, machine);
  }
  const upgraded = isUpgradeDue() ? 0 : entry.upgraded;
  await record({ stage: 'done', bootId: entry.bootId ?? boot.id, upgraded, unhealthy: undefined });
  return { name, rebooted: isRebooted(), upgraded };
}

async function whileOutOfService(
  ctx: Context,
  tools: Toolbox,
  machine: MachineSpec,
  work: () => Promise<void>,
): Promise<void> {
  await moveWorkloads(ctx, tools, machine);
  await passGate(ctx, tools, machine);
  try {
    await handOverRoles(ctx, tools, machine);
    await work();
  } catch (error) {
    // With its health check back, HAProxy uses the API server whenever it is ready.
    if (!ctx.signal.aborted && isBalanced(tools, machine)) await returnToBalancers(ctx, tools, machine.name);
    throw error;
  }
}

async function shutDownAndBoot(ctx: Context, tools: Toolbox, machine: MachineSpec, bootId: string): Promise<Boot> {
  // The handover and an upgrade take time.
  await passGate(ctx, tools, machine);
  // A shutdown would stop the API server together with its etcd member, and cut its requests.
  if (isBalanced(tools, machine)) await terminateApiServer(ctx, tools.fleet.machine(machine.name));
  return reboot(ctx, tools.fleet, machine, bootId);
}

/** Another member may have failed since the step began. */
async function passGate(ctx: Context, tools: Toolbox, machine: MachineSpec): Promise<void> {
  const disruption = rebootDisruption(tools.fleet.spec, machine);
  if (disruption !== undefined) await tools.checkQuorumGate(ctx, 'reboot', disruption);
}
