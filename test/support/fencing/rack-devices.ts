// A BMC for each host of a rack, and a PDU. They switch the hosts' real power, and listen on the rack's bridge.
import { Semaphore } from '../../../src/core/semaphore.ts';
import type { Rack } from '../hosts/rack.ts';
import { BMC_OPTIONS, type Bmc, type Chassis, startBmc } from './bmc.ts';
import { startPdu } from './pdu.ts';

/** Beside cluster.yaml, with BMC_PASSWORD. */
export const PASSWORD_FILE = 'fence-password';
/** In seconds, for busy cores. */
const TIMEOUTS = { power_timeout: 90, shell_timeout: 30, login_timeout: 30 };

export interface DeviceOptions {
  /** Each host's outlet is its second device. */
  readonly hasPdu?: boolean;
  /** The BMC of this host always reports "off". */
  readonly lying?: string;
}

export interface RackDevices {
  /** The field `fencing` of a machine. */
  settingsOf(name: string): object;
  /** In order: `w1 off by BMC`, `w1 on by PDU`. */
  readonly switched: readonly string[];
  /** From now on, the BMC of this host is the one that always reports "off". */
  lieAbout(name: string | undefined): void;
  /** The host and its BMC are dead until the outlet is switched off and on. */
  tripPowerSupply(name: string): Promise<void>;
  stop(): Promise<void>;
}

export async function startRackDevices(
  rack: Rack,
  names: readonly string[],
  { hasPdu, lying }: DeviceOptions = {},
): Promise<RackDevices> {
  const ip = rack.machine('cp1').address.replace(/\d+$/, '1');
  const switched: string[] = [];
  let liar = lying;
  const bmcs = new Map<string, Bmc>();
  const turns = new Semaphore(1);
  const setPower = (name: string, isOn: boolean, device: string) => {
    switched.push(`${name} ${isOn ? 'on' : 'off'} by ${device}`);
    return turns.use({}, () => (isOn ? rack.switchOn(name) : rack.cutPower(name)));
  };
  for (const name of names) {
    const chassis: Chassis = {
      isOn: async () => name !== liar && (await rack.isOn(name)),
      set: (isOn) => setPower(name, isOn, 'BMC'),
    };
    bmcs.set(name, await startBmc(chassis, ip));
  }
  const outlets = names.map((name): Chassis => {
    let hasPower = true;
    return {
      isOn: async () => hasPower,
      set: async (isOn) => {
        await setPower(name, isOn, 'PDU');
        bmcs.get(name)?.pause(!isOn);
        hasPower = isOn;
      },
    };
  });
  const pdu = hasPdu ? await startPdu(outlets, ip) : undefined;
  const device = (agent: string, options: object) => ({
    agent,
    passwordFile: PASSWORD_FILE,
    options: { ...options, ip, ...TIMEOUTS },
  });
  return {
    switched,
    settingsOf: (name) => ({
      ...device('fence_ipmilan', { ...BMC_OPTIONS, ipport: bmcs.get(name)?.port }),
      ...(pdu && {
        fallback: device('fence_apc', { username: 'apc', ipport: pdu.port, plug: names.indexOf(name) + 1 }),
      }),
    }),
    lieAbout: (name) => {
      liar = name;
    },
    tripPowerSupply: async (name) => {
      bmcs.get(name)?.pause(true);
      await rack.cutPower(name);
    },
    stop: async () => {
      pdu?.stop();
      for (const bmc of bmcs.values()) await bmc.stop();
    },
  };
}
