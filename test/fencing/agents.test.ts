// Debian's fence agents: fence_ipmilan against OpenIPMI's simulator, and the others against mocks.
import { chmodSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeEach, expect, it, onTestFinished, vi } from 'vitest';
import { readPower, setPower } from '../../src/change/fencing/agent.ts';
import type { Observation } from '../../src/cluster/observed.ts';
import { checkFenceDevices } from '../../src/doctor/fence-devices.ts';
import { renderClusterYaml } from '../../src/spec/init.ts';
import { parseSpec } from '../../src/spec/load.ts';
import type { FenceDevice } from '../../src/spec/settings/fencing.ts';
import { recordingContext } from '../helpers/context.ts';
import { makeSpec } from '../helpers/spec/spec.ts';
import { BMC_OPTIONS, BMC_PASSWORD, type Chassis, startBmc } from '../support/fencing/bmc.ts';
import { startPdu } from '../support/fencing/pdu.ts';
import { makeLibvirtHost, startProxmox, startRedfish } from '../support/fencing/power-apis.ts';

const directory = mkdtempSync(join(tmpdir(), 'quorate-agents-'));
afterAll(() => rmSync(directory, { recursive: true }));
const spec = makeSpec({ overrides: { file: join(directory, 'cluster.yaml') } });
const ctx = recordingContext();
writeFileSync(join(directory, 'password'), `${BMC_PASSWORD}\n`);
writeFileSync(join(directory, 'wrong'), 'another-password\n');

beforeEach(() => {
  vi.stubEnv('no_proxy', '127.0.0.1');
  return () => void vi.unstubAllEnvs();
});

const deviceOf = (agent: string, options: object): FenceDevice => ({
  agent,
  passwordFile: 'password',
  options: Object.fromEntries(Object.entries(options).map(([name, value]) => [name, String(value)])),
});

async function withBmc(isStuck = false) {
  const machine = { isOn: true };
  const set = async (isOn: boolean) => void Object.assign(machine, { isOn: isOn || isStuck });
  const bmc = await startBmc({ isOn: async () => machine.isOn, set });
  onTestFinished(bmc.stop);
  return { machine, bmc, device: deviceOf('fence_ipmilan', { ...BMC_OPTIONS, ipport: bmc.port, power_timeout: 4 }) };
}

it('switches off and on over IPMI, and no command line or event has the password', async () => {
  const { machine, bmc, device } = await withBmc();
  const calls = join(directory, 'calls');
  writeFileSync(join(directory, 'ipmitool'), `#!/bin/sh\necho "$@" >> ${calls}\nexec /usr/bin/ipmitool "$@"\n`);
  chmodSync(join(directory, 'ipmitool'), 0o700);
  vi.stubEnv('PATH', `${directory}:${process.env.PATH}`);
  expect(await readPower(ctx, spec, device)).toBe('on');
  await setPower(ctx, spec, device, 'off');
  expect([machine.isOn, await readPower(ctx, spec, device)]).toEqual([false, 'off']);
  await setPower(ctx, spec, device, 'off');
  await setPower(ctx, spec, device, 'on');
  expect(bmc.switched()).toEqual(['off', 'on']);
  expect(readFileSync(calls, 'utf8')).toContain('chassis power off');
  expect(readFileSync(calls, 'utf8') + JSON.stringify(ctx.events)).not.toContain('s3cr');
});

it('fails if the BMC accepts the request and the power stays on', async () => {
  const { device } = await withBmc(true);
  await expect(setPower(ctx, spec, device, 'off')).rejects.toThrow('Timed out waiting to power OFF');
});

it('takes no error for "off"', async () => {
  const { bmc, device } = await withBmc();
  const errorOf = (more: Partial<FenceDevice>) =>
    readPower(ctx, spec, { ...device, ...more }).catch(({ message }: Error) => message);
  expect(await errorOf({ passwordFile: 'wrong' })).toContain('fence_ipmilan at 127.0.0.1 failed: ');
  expect(await errorOf({ passwordFile: 'missing' })).toContain('cannot read the password');
  expect(await errorOf({ options: { ...device.options, ipprot: '1' } })).toContain('has no option ipprot');
  expect(await errorOf({ options: { ...device.options, privlvl: 'root' } })).toContain('valid choice for --privlvl');
  expect(await errorOf({ agent: 'fence_none' })).toContain('is not installed');
  expect(await errorOf({ agent: 'fence_scsi' })).toContain('does not switch power');
  expect(await errorOf({ agent: 'fence_apc_snmp', options: { ip: '127.0.0.1' } })).toContain('password in private');
  bmc.pause(true);
  expect(await errorOf({})).toContain('timed out');
});

function runningChassis(): Chassis {
  const machine = { isOn: true };
  return { isOn: async () => machine.isOn, set: async (isOn) => void Object.assign(machine, { isOn }) };
}

/** Each returns the options that lead to it. */
const MOCKS: Readonly<Record<string, (chassis: Chassis, plug: string) => Promise<object>>> = {
  fence_ipmilan: async (chassis) => {
    const bmc = await startBmc(chassis);
    onTestFinished(bmc.stop);
    return { ipport: bmc.port, cipher: BMC_OPTIONS.cipher };
  },
  fence_redfish: async (chassis) => ({ ipport: await startRedfish(chassis) }),
  fence_pve: async (chassis, plug) => ({ ipport: await startProxmox(chassis, plug) }),
  fence_virsh: async (chassis, plug) => {
    const { sshPath, isOn } = makeLibvirtHost(directory, plug);
    chassis.isOn = isOn;
    writeFileSync(join(directory, 'fence-key'), '');
    vi.stubEnv('HOME', directory);
    return { ssh_path: sshPath };
  },
  fence_apc: async (chassis, plug) => {
    const pdu = await startPdu([...Array.from({ length: Number(plug) - 1 }, runningChassis), chassis]);
    onTestFinished(pdu.stop);
    return { ipport: pdu.port };
  },
};

const guide = readFileSync(join(import.meta.dirname, '../../docs/guides/fence.md'), 'utf8');
const ROWS = [...guide.matchAll(/^\| `(fence_\w+)`.*\| `(.+)` \| `(.+)` \|$/gm)].map(([, agent = '', shared, own]) => ({
  agent,
  shared,
  own,
}));

it("has a mock for each row of the guide's table", () => {
  expect(guide.match(/(?<=^\| `)fence_\w+/gm)).toEqual(Object.keys(MOCKS));
  expect(ROWS.map(({ agent }) => agent)).toEqual(Object.keys(MOCKS));
});

it.each(ROWS)('switches off and on with the row of $agent', async ({ agent, shared, own }) => {
  const settings = `fencing: { agent: ${agent}, options: { ${shared}, ${own} } },`;
  const written = parseSpec(renderClusterYaml().replace('name: worker1,', `$& ${settings}`)).spec;
  const options = written.fencing?.devices?.worker1?.options ?? {};
  const chassis = runningChassis();
  const ofMock = await MOCKS[agent]?.(chassis, options.plug ?? '');
  const device = deviceOf(agent, { ...options, ...ofMock, ip: '127.0.0.1', shell_timeout: 50, login_timeout: 50 });
  // A check and a fence can ask at the same time.
  expect(await Promise.all([readPower(ctx, spec, device), readPower(ctx, spec, device)])).toEqual(['on', 'on']);
  await setPower(ctx, spec, device, 'off');
  expect(await chassis.isOn()).toBe(false);
  await setPower(ctx, spec, device, 'on');
  expect(await chassis.isOn()).toBe(true);
});

it('checks the certificate with ssl_insecure: false', async () => {
  const options = { ip: '127.0.0.1', ipport: await startRedfish(runningChassis()), username: 'admin' };
  const device = deviceOf('fence_redfish', { ...options, ssl_insecure: false });
  await expect(readPower(ctx, spec, device)).rejects.toThrow('CERTIFICATE_VERIFY_FAILED');
});

it('doctor finds a device that two machines name, and one that is off while its machine runs', async () => {
  const [first, second] = [await withBmc(), await withBmc()];
  const machines = { w1: { facts: {} }, w2: { facts: {} } } as unknown as Observation['machines'];
  const check = async (w2: FenceDevice) =>
    (await checkFenceDevices(ctx, { ...spec, fencing: { devices: { w1: first.device, w2 } } }, machines)).map(
      ({ state, evidence }) => `${state}: ${evidence}`,
    );
  expect(await check(second.device)).toEqual(['ok: w1 is on, w2 is on', 'ok: w1, w2']);
  const { ip: _ip, ...others } = first.device.options;
  expect(await check({ ...first.device, options: { ...others, ipaddr: 'localhost' } })).toContain(
    'warning: w1 and w2 have the same device, so quorate does not use it',
  );
  await setPower(ctx, spec, second.device, 'off');
  expect((await check(second.device))[0]).toMatch(/^warning: w2 runs, but fence_ipmilan at 127.0.0.1 reports "off"/);
});
