// The fence devices of cluster.yaml as power switches.
import { createHash } from 'node:crypto';
import type { Context } from '../../core/context.ts';
import { QuorateError } from '../../core/errors.ts';
import { devicesOf, type FenceDevice } from '../../spec/settings/fencing.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import { describeDevice, readPower, setPower, sharedDevices } from './agent.ts';
import { type PowerSwitch, switchOnWith } from './switching.ts';

/** These options cannot select another machine, so they can be corrected during an outage. */
const ACCESS_OPTIONS = /^(username|login|identity_file|cipher|lanplus|ssl.*|retry_on|delay|.*_(timeout|wait))$/;

/** IPMI and Redfish. A hypervisor reports "off" for a VM that has moved, and a PDU may feed one of two supplies. */
const BMC_AGENT = /^fence_(ipmilan|ipmilanplus|idrac|ilo[345]|imm|redfish)$/;

function deviceIdOf({ agent, options }: FenceDevice): string {
  const selecting = Object.entries(options).filter(([name]) => !ACCESS_OPTIONS.test(name));
  const text = JSON.stringify([agent, selecting.sort()]);
  return createHash('sha256').update(text).digest('hex').slice(0, 16);
}

/** A switch for each fence device of the machine. `driver` is the driver's switch, if the machine is local. */
export function deviceSwitches(spec: ClusterSpec, name: string, driver?: PowerSwitch): readonly PowerSwitch[] {
  return devicesOf(spec, name).map((device) => {
    const title = describeDevice(device);
    const set = async (ctx: Context, to: 'on' | 'off'): Promise<void> => {
      await refuseSharedDevice(spec, name);
      await setPower(ctx, spec, device, to);
    };
    return {
      evidence: 'agent',
      title,
      deviceId: deviceIdOf(device),
      measuresPower: BMC_AGENT.test(device.agent),
      status: async (ctx) => {
        const power = await readPower(ctx, spec, device);
        // The driver knows why a machine is off.
        const cause = power === 'off' ? await driver?.status(ctx) : undefined;
        if (cause !== 'on') return cause ?? power;
        throw new QuorateError('FENCE_DEVICE_FAILED', `${title} reports "off", but ${name} runs`);
      },
      off: (ctx) => set(ctx, 'off'),
      on: (ctx) => set(ctx, 'on'),
    };
  });
}

/** Returns the titles of the devices that it used. Throws like setPower. */
export function switchOn(ctx: Context, spec: ClusterSpec, name: string): Promise<string> {
  return switchOnWith(ctx, deviceSwitches(spec, name));
}

export const describeShared = (names: readonly string[]): string => `${names.join(' and ')} have the same fence device`;

async function refuseSharedDevice(spec: ClusterSpec, name: string): Promise<void> {
  const names = (await sharedDevices(spec)).find((group) => group.includes(name));
  if (names === undefined) return;
  throw new QuorateError('FENCE_DEVICE_FAILED', describeShared(names), {
    hint: 'give each machine its own ip or plug in cluster.yaml',
  });
}
