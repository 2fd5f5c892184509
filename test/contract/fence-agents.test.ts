// Debian's fence agents: fence_ipmilan against OpenIPMI's simulator, and fence_redfish against a small service.
import { chmodSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { afterAll, expect, it, onTestFinished, vi } from 'vitest';
import { readPower, setPower } from '../../src/change/fencing/agent.ts';
import type { Observation } from '../../src/cluster/observe/observed.ts';
import { checkFenceDevices } from '../../src/doctor/fence-devices.ts';
import { createCa } from '../../src/pki/certificate.ts';
import type { FenceDevice } from '../../src/spec/fencing.ts';
import { recordingContext } from '../helpers/context.ts';
import { makeSpec } from '../helpers/spec.ts';
import { BMC_OPTIONS, BMC_PASSWORD, startBmc } from '../support/bmc.ts';

const directory = mkdtempSync(join(tmpdir(), 'quorate-agents-'));
afterAll(() => rmSync(directory, { recursive: true }));
const spec = makeSpec({ overrides: { file: join(directory, 'cluster.yaml') } });
const ctx = recordingContext();
writeFileSync(join(directory, 'password'), `${BMC_PASSWORD}\n`);
writeFileSync(join(directory, 'wrong'), 'another-password\n');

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
  onTestFinished(() => void vi.unstubAllEnvs());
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

it('switches off over Redfish, and ssl_insecure: false checks the certificate', async () => {
  const { certificate: cert, privateKey: key } = await createCa('bmc', Date.now());
  const system = { PowerState: 'On', Actions: { '#ComputerSystem.Reset': { target: '/reset' } } };
  const server = createServer({ cert, key }, async (request, response) => {
    if (request.headers.authorization !== `Basic ${btoa(`admin:${BMC_PASSWORD}`)}`)
      return response.writeHead(401).end();
    const { ResetType } = (request.method === 'POST' ? await json(request) : {}) as { ResetType?: string };
    if (ResetType === 'ForceOff') system.PowerState = 'Off';
    return response.end(JSON.stringify(system));
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  onTestFinished(() => server.close().closeAllConnections());
  vi.stubEnv('no_proxy', '127.0.0.1');
  const options = { ip: '127.0.0.1', ipport: (server.address() as AddressInfo).port, username: 'admin' };
  const device = (ssl_insecure: boolean) => deviceOf('fence_redfish', { ...options, systems_uri: '/1', ssl_insecure });
  await expect(readPower(ctx, spec, device(false))).rejects.toThrow('CERTIFICATE_VERIFY_FAILED');
  await setPower(ctx, spec, device(true), 'off');
  expect(system.PowerState).toBe('Off');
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
