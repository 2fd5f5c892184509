// The ways to switch a machine off: its fence devices, the driver of local machines, or spec.powerOffCommand.
import { dirname, resolve } from 'node:path';
import type { ObservedNode } from '../../cluster/observed-kube.ts';
import type { Context } from '../../core/context.ts';
import { messageOf, QuorateError } from '../../core/errors.ts';
import { findByName } from '../../core/per-object.ts';
import { runCommand } from '../../core/processes/command.ts';
import { throwIfAborted } from '../../core/time/wait.ts';
import type { Fleet } from '../../machines/fleet.ts';
import type { MachineProvider } from '../../machines/machine.ts';
import type { ClusterSpec, MachineSpec } from '../../spec/types.ts';
import { deviceSwitches } from './devices.ts';
import type { Records } from './records.ts';
import { confirmHint, type PowerSwitch } from './switching.ts';
import { trustedSwitches } from './trust.ts';
import { excludeWrongDevices } from './wrong-devices.ts';

/** Cloud instances take minutes to stop. */
const COMMAND_DEADLINE_MS = 600_000;

/** In the order of use. Empty if only a person can switch the node's machine off. */
export function powerSwitchesOf({ spec, provider }: Fleet, node: ObservedNode): readonly PowerSwitch[] {
  const machine = findByName(spec.machines, node.name);
  const driver = provider && machine && driverSwitch(provider, spec, machine);
  const devices = deviceSwitches(spec, node.name, driver);
  if (devices.length > 0) return devices;
  if (driver !== undefined) return [driver];
  return spec.powerOffCommand === undefined ? [] : [commandSwitch(spec, node)];
}

export function trustedNow(
  switches: readonly PowerSwitch[],
  node: ObservedNode,
  records: Records,
): readonly PowerSwitch[] {
  const { usable } = excludeWrongDevices(records, node.name, switches);
  return trustedSwitches(usable, records.get('trust', node.name)?.seenOnMs ?? {}, node.lastReadyMs ?? Date.now());
}

/** False if quorate does not control the machine's power. */
export async function isStoppedByDriver(ctx: Context, { spec, provider }: Fleet, name: string): Promise<boolean> {
  const machine = findByName(spec.machines, name);
  if (provider === undefined || machine === undefined) return false;
  return (await driverSwitch(provider, spec, machine).status(ctx)) !== 'on';
}

function driverSwitch(provider: MachineProvider, spec: ClusterSpec, machine: MachineSpec): PowerSwitch {
  return {
    evidence: 'driver',
    title: 'the driver of local machines',
    measuresPower: true,
    status: async (ctx) => {
      const { state, detail, wasKilled } = findByName(await provider.status(ctx, spec), machine.name) ?? {};
      if (state === 'running' || detail !== undefined) return 'on';
      return wasKilled ? 'crashed' : 'stopped';
    },
    off: (ctx) => provider.kill(ctx, spec, machine),
    on: (ctx) => provider.start(ctx, spec, machine),
  };
}

function commandSwitch(spec: ClusterSpec, node: ObservedNode): PowerSwitch {
  const off = (ctx: Context) => runPowerOffCommand(ctx, spec, node);
  return { evidence: 'command', title: 'powerOffCommand', status: async () => 'unknown', off };
}

/** Runs spec.powerOffCommand in the directory of cluster.yaml. Throws FENCE_REFUSED unless it exits with 0. */
async function runPowerOffCommand(ctx: Context, spec: ClusterSpec, node: ObservedNode): Promise<void> {
  const { powerOffCommand = [], file = 'cluster.yaml' } = spec;
  const machine = findByName(spec.machines, node.name);
  const env = {
    QUORATE_CLUSTER: spec.name,
    QUORATE_MACHINE: node.name,
    QUORATE_ADDRESS: machine?.address ?? node.address,
    QUORATE_PROVIDER_ID: machine?.providerID ?? node.providerID ?? '',
  };
  const options = { env, cwd: dirname(resolve(file)), stdin: '', timeoutMs: COMMAND_DEADLINE_MS };
  try {
    // The arguments may have a password, so events and errors name only the program.
    await runCommand(ctx, powerOffCommand, options, { machine: null, argv: powerOffCommand.slice(0, 1) });
  } catch (cause) {
    throwIfAborted(ctx);
    throw new QuorateError('FENCE_REFUSED', `${node.name} is not fenced: powerOffCommand failed: ${messageOf(cause)}`, {
      hint: confirmHint(node.name),
      cause,
    });
  }
}
