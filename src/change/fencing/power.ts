// The ways to switch a machine off: its fence device, the driver of local machines, or spec.powerOffCommand.
import { dirname, resolve } from 'node:path';
import type { ObservedNode } from '../../cluster/kube/types.ts';
import { runCommand } from '../../core/command.ts';
import type { Context } from '../../core/context.ts';
import { messageOf, QuorateError } from '../../core/errors.ts';
import { findByName } from '../../core/per-object.ts';
import { throwIfAborted } from '../../core/wait.ts';
import type { Fleet } from '../../machines/fleet.ts';
import type { MachineProvider } from '../../machines/machine.ts';
import { type FenceDevice, fenceDevicesOf } from '../../spec/fencing.ts';
import type { ClusterSpec, MachineSpec } from '../../spec/types.ts';
import { describeDevice, readPower, setPower, sharedDevices } from './agent.ts';

/** Cloud instances take minutes to stop. */
const COMMAND_DEADLINE_MS = 600_000;

/** off: nobody knows why. stopped: it was shut down. crashed: it lost its power. unknown: a command cannot tell. */
export type Power = 'on' | 'off' | 'stopped' | 'crashed' | 'unknown';

export interface PowerSwitch {
  readonly evidence: 'agent' | 'driver' | 'command';
  /** For messages. */
  readonly title: string;
  status(ctx: Context): Promise<Power>;
  /** Returns only once the machine is off. */
  off(ctx: Context): Promise<void>;
  readonly on?: (ctx: Context) => Promise<void>;
}

/** Undefined if only a person can switch the node's machine off. */
export function powerSwitchOf(fleet: Fleet, node: ObservedNode): PowerSwitch | undefined {
  const { spec, provider } = fleet;
  const [machine, device] = [findByName(spec.machines, node.name), fenceDevicesOf(spec).get(node.name)];
  const driver = provider && machine && driverSwitch(provider, spec, machine);
  if (device !== undefined) return agentSwitch(spec, node.name, device, driver);
  return driver ?? (spec.powerOffCommand && commandSwitch(spec, node));
}

function agentSwitch(spec: ClusterSpec, name: string, device: FenceDevice, driver?: PowerSwitch): PowerSwitch {
  const set = async (ctx: Context, to: 'on' | 'off') => {
    await refuseSharedDevice(spec, name);
    await setPower(ctx, spec, device, to);
  };
  return {
    evidence: 'agent',
    title: describeDevice(device),
    status: async (ctx) => {
      await refuseSharedDevice(spec, name);
      const power = await readPower(ctx, spec, device);
      // The driver knows why a machine is off.
      const cause = power === 'off' ? await driver?.status(ctx) : undefined;
      if (cause !== 'on') return cause ?? power;
      throw new QuorateError('FENCE_DEVICE_FAILED', `${describeDevice(device)} reports "off", but ${name} runs`);
    },
    off: (ctx) => set(ctx, 'off'),
    on: (ctx) => set(ctx, 'on'),
  };
}

async function refuseSharedDevice(spec: ClusterSpec, name: string): Promise<void> {
  const names = (await sharedDevices(spec)).find((group) => group.includes(name));
  if (names === undefined) return;
  throw new QuorateError('FENCE_DEVICE_FAILED', `${names.join(' and ')} have the same fence device`, {
    hint: 'give each machine its own ip or plug in cluster.yaml',
  });
}

function driverSwitch(provider: MachineProvider, spec: ClusterSpec, machine: MachineSpec): PowerSwitch {
  return {
    evidence: 'driver',
    title: 'the driver of local machines',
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
      hint: `switch the machine off by other means, then: quorate node fence ${node.name} --confirm ${node.name}`,
      cause,
    });
  }
}
