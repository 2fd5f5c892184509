// The part of a repair in which the kubelet is stopped. The API may need that kubelet, so the machine has the stage.
import { nodeRepair } from '../../../cluster/advice/node-repair.ts';
import { REBOOTS } from '../../../cluster/nodes/reboot-progress.ts';
import type { Context } from '../../../core/context.ts';
import { amended, hasCode, QuorateError, toQuorateError } from '../../../core/errors.ts';
import type { MachineSpec } from '../../../spec/types.ts';
import { awaitBoot } from '../../machine/boot.ts';
import type { Toolbox } from '../../plan/toolbox.ts';
import {
  dropSavedImages,
  isNodeIdle,
  readRepairStage,
  releaseNode,
  renewNodeState,
  reportSetAside,
} from './repair-node.ts';

/** A machine that has just booted may drop a connection. */
const ATTEMPTS = 3;

/** The one next step after every interruption. */
export function finishHint(machine: string): string {
  return `the repair of ${machine} is unfinished; finish it: ${nodeRepair(machine).command}`;
}

/** The engine would repeat a step after a lost connection, but its quorum gate may need the stopped node. */
export function unfinishedRepair(tools: Toolbox, machine: string, thrown: unknown): QuorateError {
  const error = toQuorateError(thrown);
  // The command alone would meet such an obstacle again.
  const isObstacle = hasCode(error, 'DISK_FULL', 'ARTIFACT_UNAVAILABLE', 'DRAIN_BLOCKED', 'ETCD_QUORUM_AT_RISK');
  const hint = isObstacle ? `${error.hint}\n${finishHint(machine)}` : finishHint(machine);
  // The repair removes its own cordon, so the error must not advise that.
  const isCordoned = tools.run.cordons.get(machine)?.cordoned;
  tools.run.cordons.delete(machine);
  const message = isCordoned ? `${error.message}\n${machine} stays cordoned` : error.message;
  const data = { ...error.data, machine, ...(isCordoned && { drained: [{ node: machine, cordoned: true }] }) };
  if (error.family !== 'connect') return amended(error, { message, hint, data });
  return new QuorateError('REBOOT_FAILED', message, { hint, data, cause: error });
}

/** Renews the node's state if that is due, and starts the kubelet. Needs no API. Throws COMMAND_FAILED. */
export async function finishOnMachine(
  ctx: Context,
  tools: Toolbox,
  machine: MachineSpec,
  isDue: boolean,
): Promise<void> {
  const remote = tools.fleet.machine(machine.name);
  for (let attempt = 1; ; attempt++) {
    try {
      if (isDue && (await readRepairStage(ctx, remote)) !== 'renewed') await renewNodeState(ctx, tools, machine);
      await releaseNode(ctx, remote, 'renewed');
      return;
    } catch (error) {
      if (toQuorateError(error).family !== 'connect' || attempt === ATTEMPTS) throw error;
      await awaitBoot(ctx, tools.fleet, machine);
    }
  }
}

/**
 * Starts the node, and waits for the API. Returns false if the repair had not reached its reboot, which needs the
 * API's checks. Throws REBOOT_FAILED, COMMAND_FAILED, WAIT_TIMED_OUT.
 */
export async function restartHeldNode(ctx: Context, tools: Toolbox, machine: MachineSpec): Promise<boolean> {
  const { name } = machine;
  const remote = tools.fleet.machine(name);
  await awaitBoot(ctx, tools.fleet, machine);
  const stage = await readRepairStage(ctx, remote);
  const isRepaired = stage === 'renewed' || (stage === 'held' && (await isNodeIdle(ctx, remote)));
  try {
    if (isRepaired) await finishOnMachine(ctx, tools, machine, true);
    else if (stage === 'held') {
      await dropSavedImages(ctx, remote);
      await releaseNode(ctx, remote, 'postponed');
    }
  } catch (error) {
    throw unfinishedRepair(tools, name, error);
  }
  const kube = await tools.kube(ctx).catch(async (error: unknown) => {
    if (ctx.signal.aborted) throw stage === undefined ? error : unfinishedRepair(tools, name, error);
    if (isRepaired) await reportSetAside(ctx, remote);
    throw amended(toQuorateError(error), {
      hint: `the kubelet of ${name} is enabled; find the cause: quorate diagnose`,
    });
  });
  if (!isRepaired) return false;
  // The record may have expired, and the rest of the run must not repair the node again.
  const { bootId = '', unhealthy } = (await REBOOTS.read(kube)).get(name) ?? {};
  await REBOOTS.write(kube, { [name]: { stage: 'started', repair: 'renewed', bootId, unhealthy } });
  return true;
}
