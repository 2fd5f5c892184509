// Reboots one machine of a running cluster. Whatever an interrupted run has done is not done again.

import { REBOOTS, type RebootEntry } from '../../../cluster/nodes/reboot-progress.ts';
import type { Context } from '../../../core/context.ts';
import { amended, hasCode } from '../../../core/errors.ts';
import { count } from '../../../core/terminal/format.ts';
import { throwIfAborted } from '../../../core/time/wait.ts';
import type { HeldBack, RuntimeScope } from '../../../machines/apt/upgrade.ts';
import type { Machine } from '../../../machines/machine.ts';
import { distributionOf, packageManagerOf } from '../../../machines/packages/distribution.ts';
import type { MachineFacts } from '../../../node/facts/facts.ts';
import type { MachineSpec } from '../../../spec/types.ts';
import { abandon, bringBack, isBalanced, type Outage, takeOut } from '../../lifecycle/out-of-service.ts';
import { terminateApiServer } from '../../load-balancers/external-balancer.ts';
import { awaitBoot, type Boot, readBoot, reboot } from '../../machine/boot.ts';
import type { Toolbox } from '../../plan/toolbox.ts';
import { awaitServing, unhealthyBefore } from './await-rebooted.ts';
import { finishOnMachine, unfinishedRepair } from './finish-repair.ts';
import {
  dropSavedImages,
  forgetRepair,
  holdNode,
  isNodeIdle,
  prepareRepair,
  readRepairStage,
  reportSetAside,
  saveImages,
} from './repair-node.ts';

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

/** The record of one machine, as this run knows it. */
interface Progress {
  entry: Entry;
  /** The repair has ended without success, so the next one starts from the beginning. */
  isGivenUp?: true;
}

async function record(ctx: Context, tools: Toolbox, name: string, progress: Progress, change: Partial<Entry>) {
  const entry = { ...progress.entry, ...change };
  await REBOOTS.write(await tools.kube(ctx), { [name]: entry });
  progress.entry = entry;
}

/** Throws REBOOT_FAILED, PACKAGE_UPGRADE_FAILED, DISK_FULL, and the errors of takeOut and bringBack. */
export async function rebootMachine(
  ctx: Context,
  tools: Toolbox,
  outage: Reboot,
  settings: RebootSettings,
  os?: MachineFacts['os'],
): Promise<RebootResult> {
  const { name } = outage.machine;
  const progress: Progress = { entry: (await REBOOTS.read(await tools.kube(ctx))).get(name) ?? { stage: 'waiting' } };
  try {
    return await runStages(ctx, withQuietGate(tools), outage, progress, settings, os);
  } catch (error) {
    const isUnfinished = progress.entry.repair !== undefined && !progress.isGivenUp;
    throw isUnfinished ? unfinishedRepair(tools, name, error) : error;
  }
}

/** The engine's check before the step has already said what the outage costs. */
function withQuietGate(tools: Toolbox): Toolbox {
  const checkQuorumGate: Toolbox['checkQuorumGate'] = (ctx, what, disruption) => {
    const emit: Context['emit'] = (code, data) => (code === 'note' ? undefined : ctx.emit(code, data));
    return tools.checkQuorumGate({ ...ctx, emit }, what, disruption);
  };
  return { ...tools, checkQuorumGate };
}

async function runStages(
  ctx: Context,
  tools: Toolbox,
  outage: Reboot,
  progress: Progress,
  settings: RebootSettings,
  os?: MachineFacts['os'],
): Promise<RebootResult> {
  const { machine } = outage;
  const { name } = machine;
  const { runtime } = settings;
  const remote = tools.fleet.machine(name);
  const found = progress.entry;
  const note = (change: Partial<Entry>) => record(ctx, tools, name, progress, change);
  let boot = await (found.stage === 'started' ? awaitBoot(ctx, tools.fleet, machine) : readBoot(ctx, remote));
  const isUpgradeDue = () => needsUpgrade(progress.entry, settings);
  const isRebooted = () => progress.entry.bootId !== undefined && progress.entry.bootId !== boot.id;
  const isPastHold =
    found.repair === 'renewed' ||
    (found.repair === 'held' &&
      isRebooted() &&
      ((await readRepairStage(ctx, remote)) === 'renewed' || (await isNodeIdle(ctx, remote))));
  const isHoldDue = settings.repair === true && !isPastHold;
  const isRebootDue = ({ required }: Boot) =>
    isHoldDue || (!isRebooted() && (!settings.ifRequired || required !== undefined));
  // From here until the node has started again, the API may be down.
  const hold = async () => {
    if (!isHoldDue) return;
    await note({ repair: 'held' });
    await holdNode(ctx, remote);
  };

  // Downloads come first: they may fail or take long, and the machine still serves.
  const { packages, heldBack } =
    found.stage !== 'done' && isUpgradeDue()
      ? await packageManagerOf(name, os).downloadUpgrades(ctx, tools.fleet.spec, remote, runtime)
      : { packages: [], heldBack: [] };
  if (found.stage !== 'done' && (packages.length > 0 || isRebootDue(boot))) {
    if (isHoldDue) {
      await forgetRepair(ctx, remote);
      await prepareRepair(ctx, tools, machine);
    }
    const unhealthy = found.unhealthy ?? (await unhealthyBefore(ctx, tools, machine));
    await note({ stage: 'started', bootId: boot.id, unhealthy });
    try {
      await takeOut(ctx, tools, outage);
      if (packages.length > 0) await installUpgrades(ctx, remote, packages, runtime, os);
      if (isUpgradeDue()) await note({ upgraded: packages.length, runtime });
      await distributionOf(os).packages?.awaitIdle(ctx, remote);
      if (isHoldDue) await saveImages(ctx, tools, machine);
      if (isRebootDue(await readBoot(ctx, remote))) boot = await shutDownAndBoot(ctx, tools, outage, boot.id, hold);
    } catch (error) {
      if (isHoldDue && progress.entry.repair === undefined) await dropSavedImages(ctx, remote);
      await abandon(ctx, tools, outage);
      throw error;
    }
  }
  if (progress.entry.stage === 'started') await returnToService(ctx, tools, outage, progress, boot.id);
  const { bootId = boot.id, repair } = progress.entry;
  const upgraded = isUpgradeDue() ? 0 : progress.entry.upgraded;
  await note({ stage: 'done', bootId, upgraded, runtime, unhealthy: undefined, repair: repair && 'renewed' });
  if (repair !== undefined) await forgetRepair(ctx, remote);
  const repaired = repair && true;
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
  progress: Progress,
  bootId: string,
): Promise<void> {
  const { machine, expected } = outage;
  const { repair, unhealthy = [] } = progress.entry;
  const remote = tools.fleet.machine(machine.name);
  if (repair !== undefined) {
    await finishOnMachine(ctx, tools, machine, repair === 'held');
    await reportSetAside(ctx, remote);
  }
  const excused = unhealthy.filter((one) => !expected.includes(one));
  try {
    await awaitServing(ctx, tools, machine, bootId, excused);
  } catch (error) {
    if (repair === undefined || !hasCode(error, 'REBOOT_FAILED')) throw error;
    progress.isGivenUp = true;
    // Without the API, the stage stays on the machine, and the next run only waits for the node again.
    await record(ctx, tools, machine.name, progress, { repair: undefined })
      .then(() => forgetRepair(ctx, remote))
      .catch(() => throwIfAborted(ctx));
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
