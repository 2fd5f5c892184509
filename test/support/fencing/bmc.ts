// OpenIPMI's simulator as the BMC of one machine.
import { mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { execa } from 'execa';
import { freePort } from '../../helpers/system/free-port.ts';
import { until } from '../wait.ts';

/** The simulator takes 16 bytes. */
export const BMC_PASSWORD = 's3cr$t-of-16-byt';
/** The simulator does not list its cipher suites, and ipmitool would wait for them. */
export const BMC_OPTIONS = { ip: '127.0.0.1', username: 'admin', lanplus: true, cipher: 3 };

export interface Chassis {
  isOn(): Promise<boolean>;
  set(isOn: boolean): Promise<void>;
}

export interface Bmc {
  readonly port: number;
  /** What it was asked to do, in order: `off`, `on`. */
  switched(): readonly string[];
  /** It stops or continues to respond. */
  pause(isPaused: boolean): void;
  stop(): Promise<void>;
}

// The simulator waits for this script. Like a real BMC, it returns before the power has changed.
const CONTROL = `#!/bin/sh
cd "\${0%/*}"
case "$1 $2" in
  'get power') echo "power:$(cat power)" ;;
  'set power') echo "$3" >> requests ;;
esac
`;

const configuration = (directory: string, address: string, port: number) => `name "bmc"
set_working_mc 0x20
  startlan 1
    addr ${address} ${port}
    priv_limit admin
    allowed_auths_admin md5
    guid a123456789abcdefa123456789abcdef
  endlan
  chassis_control "${directory}/control"
  user 2 true "admin" "${BMC_PASSWORD}" admin 10 md5
`;
const COMMANDS = 'mc_setbmc 0x20\nmc_add 0x20 0 no-device-sdrs 0x23 9 8 0x9f 0x1291 0xf02\nmc_enable 0x20\n';

export async function startBmc(chassis: Chassis, address = '127.0.0.1'): Promise<Bmc> {
  const [directory, port] = [mkdtempSync(join(tmpdir(), 'quorate-bmc-')), await freePort(address, 'udp')];
  const at = (name: string) => join(directory, name);
  const files = {
    control: CONTROL,
    'lan.conf': configuration(directory, address, port),
    commands: COMMANDS,
    requests: '',
  };
  for (const [name, text] of Object.entries(files)) writeFileSync(at(name), text, { mode: 0o700 });
  mkdirSync(at('state'));
  const switched = () => [...readFileSync(at('requests'), 'utf8').matchAll(/\d/g)].map(([to]) => (+to ? 'on' : 'off'));
  const publish = async () => {
    writeFileSync(at('power.new'), (await chassis.isOn()) ? '1' : '0');
    renameSync(at('power.new'), at('power'));
  };
  await publish();
  const argv = ['-n', '-c', at('lan.conf'), '-f', at('commands'), '-s', at('state')];
  const simulator = execa('ipmi_sim', argv, { reject: false, stdin: 'ignore' });
  let isStopped = false;
  const wiring = (async () => {
    for (let done = 0; !isStopped; await sleep(200)) {
      for (const to of switched().slice(done)) {
        await chassis.set(to === 'on');
        done += 1;
      }
      await publish();
    }
  })();
  const host = Buffer.from(address.split('.').map(Number).reverse()).toString('hex');
  const socket = `${host}:${port.toString(16).padStart(4, '0')}`.toUpperCase();
  await until('ipmi_sim listens', async () => readFileSync('/proc/net/udp', 'utf8').includes(socket), {
    deadlineMs: 30_000,
  });
  return {
    port,
    switched,
    pause: (isPaused) => void simulator.kill(isPaused ? 'SIGSTOP' : 'SIGCONT'),
    stop: async () => {
      isStopped = true;
      simulator.kill('SIGKILL');
      await Promise.all([simulator, wiring]);
      rmSync(directory, { recursive: true });
    },
  };
}
