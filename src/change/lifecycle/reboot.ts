// Reboots one machine of a running cluster. Whatever an interrupted run has done is not done again.

import type { Context } from '../../core/context.ts';
import { amended, hasCode } from '../../core/errors.ts';
import { count } from '../../core/terminal/format.ts';
import type { HeldBack, RuntimeScope } from '../../machines/apt/upgrade.ts';
import { distributionOf, packageManagerOf } from '../../machines/distribution.ts';
import type { Machine } from '../../machines/machine.ts';
import type { MachineFacts } from '../../node/facts.ts';
import type { MachineSpec } from '../../spec/types.ts';
import { awaitServing, unhealthyBefore } from '../machine/await-rebooted.ts';
import { awaitBoot, type Boot, readBoot, reboot } from '../machine/boot.ts';
import { terminateApiServer } from '../machine/external-balancer.ts';
import { holdNode, isNodeIdle, prepareRepair, releaseNode, renewNodeState } from '../machine/repair-node.ts';
import type { Toolbox } from '../toolbox.ts';
import { abandon, bringBack, isBalanced, type Outage, takeOut } from './out-of-service.ts';
import { REBOOTS, type RebootEntry } from './reboot-progress.ts';

export interface RebootSettings {
  /** Only machines that say that they need a reboot, after any upgrade of packages. */
  readonly ifRequired?: boolean;
  readonly upgradePackages?: boolean;
  /** Absent: the container runtime keeps its version. */
  readonly runtime?: RuntimeScope;
  /** Also discards the node's state that can be made again. */
  readonly repair?: boolean;
}

export interface RebootResult {
  readonly name: string;
  readonly rebooted: boolean;
  readonly repaired?: boolean;
  /** How many packages were upgraded. Only with upgradePackages. */
  readonly upgraded?: number;
  /** Updates of the container runtime that were not installed. */
  readonly heldBack?: readonly HeldBack[];
}

type Entry = Omit<RebootEntry, 'at'>;

interface Reboot extends Outage {
  readonly machine: MachineSpec;
  /** What must work afterwards, even if it was unhealthy before. */
  readonly expected: readonly string[];
}

/** An interrupted run may have upgraded the packages, but without the runtime. */
export function needsUpgrade(entry: Entry, { upgradePackages, runtime }: RebootSettings): boolean {
  return (
    upgradePackages === true && (entry.upgraded === undefined || (runtime !== undefined && entry.runtime !== runtime))
  );
}

/** Throws REBOOT_FAILED, PACKAGE_UPGRADE_FAILED, and the errors of takeOut and bringBack. */
export async function rebootMachine(
  ctx: Context,
  tools: Toolbox,
  outage: Reboot,
  settings: RebootSettings,
  os?: MachineFacts['os'],
): Promise<RebootResult> {
  const { machine } = outage;
  const { name } = machine;
  const { runtime } = settings;
  const remote = tools.fleet.machine(name);
  let entry: Entry = (await REBOOTS.read(await tools.kube(ctx))).get(name) ?? { stage: 'waiting' };
  const record = async (change: Partial<Entry>) => {
    entry = { ...entry, ...change };
    await REBOOTS.write(await tools.kube(ctx), { [name]: entry });
  };
  let boot = await (entry.stage === 'started' ? awaitBoot(ctx, tools.fleet, machine) : readBoot(ctx, remote));
  const isUpgradeDue = () => needsUpgrade(entry, settings);
  const isRebooted = () => entry.bootId !== undefined && entry.bootId !== boot.id;
  const isHeld = entry.repair === 'held' && isRebooted() && (await isNodeIdle(ctx, remote));
  const isHoldDue = settings.repair === true && entry.repair !== 'renewed' && !isHeld;
  const isRebootDue = ({ required }: Boot) =>
    isHoldDue || (!isRebooted() && (!settings.ifRequired || required !== undefined));
  const hold = async () => {
    if (!isHoldDue) return;
    await record({ repair: 'held' });
    await holdNode(ctx, remote);
  };

  // Downloads come first: they may fail or take long, and the machine still serves.
  const { packages, heldBack } =
    entry.stage !== 'done' && isUpgradeDue()
      ? await packageManagerOf(name, os).downloadUpgrades(ctx, tools.fleet.spec, remote, runtime)
      : { packages: [], heldBack: [] };
  if (entry.stage !== 'done' && (packages.length > 0 || isRebootDue(boot))) {
    if (isHoldDue) await prepareRepair(ctx, tools, machine);
    const unhealthy = entry.unhealthy ?? (await unhealthyBefore(ctx, tools, machine));
    await record({ stage: 'started', bootId: boot.id, unhealthy });
    try {
      await takeOut(ctx, tools, outage);
      if (packages.length > 0) await installUpgrades(ctx, remote, packages, runtime, os);
      if (isUpgradeDue()) await record({ upgraded: packages.length, runtime });
      await distributionOf(os).packages?.awaitIdle(ctx, remote);
      if (isRebootDue(await readBoot(ctx, remote))) boot = await shutDownAndBoot(ctx, tools, outage, boot.id, hold);
    } catch (error) {
      await abandon(ctx, tools, outage);
      throw error;
    }
  }
  if (entry.repair === 'held') {
    await renewNodeState(ctx, tools, machine);
    await record({ repair: 'renewed' });
  }
  if (entry.stage === 'started') await returnToService(ctx, tools, outage, entry, boot.id);
  const upgraded = isUpgradeDue() ? 0 : entry.upgraded;
  await record({ stage: 'done', bootId: entry.bootId ?? boot.id, upgraded, runtime, unhealthy: undefined });
  const repaired = entry.repair && true;
  return { name, rebooted: isRebooted(), repaired, upgraded, ...(heldBack.length > 0 && { heldBack }) };
}

async function installUpgrades(
  ctx: Context,
  remote: Machine,
  packages: readonly string[],
  runtime?: RuntimeScope,
  os?: MachineFacts['os'],
): Promise<void> {
  ctx.emit('note', { text: `${remote.name}: upgrading ${count(packages.length, 'package')}: ${packages.join(' ')}` });
  await packageManagerOf(remote.name, os).installUpgrades(ctx, remote, runtime);
}

async function returnToService(
  ctx: Context,
  tools: Toolbox,
  outage: Reboot,
  entry: Entry,
  bootId: string,
): Promise<void> {
  const { machine, expected } = outage;
  const { repair, unhealthy = [] } = entry;
  if (repair !== undefined) await releaseNode(ctx, tools.fleet.machine(machine.name));
  const excused = unhealthy.filter((one) => !expected.includes(one));
  try {
    await awaitServing(ctx, tools, machine, bootId, excused);
  } catch (error) {
    if (repair === undefined || !hasCode(error, 'REBOOT_FAILED')) throw error;
    // This repair is over, so the next one starts from the beginning.
    await REBOOTS.write(await tools.kube(ctx), { [machine.name]: { ...entry, repair: undefined } });
    throw amended(error, {
      hint: `the repair has not helped; compare ${machine.name} with its peers: quorate diagnose`,
    });
  }
  await bringBack(ctx, tools, outage);
}

async function shutDownAndBoot(
  ctx: Context,
  tools: Toolbox,
  outage: Reboot,
  bootId: string,
  last: () => Promise<void>,
): Promise<Boot> {
  const { machine, what, disruption } = outage;
  // The handover and an upgrade take time.
  if (disruption !== undefined) await tools.checkQuorumGate(ctx, what, disruption);
  // A shutdown would stop the API server together with its etcd member, and cut its requests.
  if (isBalanced(tools, machine)) await terminateApiServer(ctx, tools.fleet.machine(machine.name));
  await last();
  return reboot(ctx, tools.fleet, machine, bootId);
}
