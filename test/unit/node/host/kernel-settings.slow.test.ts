// The scripts run against directories that stand for /proc/sys and /sys/class/net.
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { hostModules } from '../../../../src/machines/local/host-needs.ts';
import restoreKernel from '../../../../src/machines/local/restore-kernel.sh';
import { flannelObjects } from '../../../../src/node/addons/flannel/flannel.ts';
import {
  kernelModules,
  prepareKernelScript,
  tuneConnectionsScript,
  wantedSysctls,
} from '../../../../src/node/host/kernel-settings.ts';
import { networkUnit } from '../../../../src/node/network/network.ts';
import { renderScript } from '../../../../src/node/scripts/script.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';

const spec = makeSpec({ driver: 'local' });

describe('kernel modules', () => {
  it.each(['flannel', 'cilium', 'none'] as const)('this host loads all that its machines need with %s', (cni) => {
    const own = { ...spec, networking: { ...spec.networking, cni } };
    for (const machine of own.machines)
      expect(hostModules(own)).toEqual(expect.arrayContaining([...kernelModules(own, machine)]));
    expect(hostModules(own).includes('br_netfilter')).toBe(cni === 'none');
  });

  it('flannel runs in the mode that does not ask for br_netfilter', () => {
    expect(JSON.stringify(flannelObjects(spec))).toContain('\\"EnableNFTables\\": true');
  });
});

describe('the sysctls that a machine boots with', () => {
  const [machine = expect.fail('has one')] = spec.machines;
  const settings = (all?: boolean, own?: boolean) =>
    wantedSysctls(
      { ...spec, kubelet: all === undefined ? {} : { protectKernelDefaults: all } },
      { ...machine, kubelet: own === undefined ? {} : { protectKernelDefaults: own } },
    );

  it("have the kubelet's six with protectKernelDefaults", () => {
    for (const found of [settings(true), settings(undefined, true), settings(false, true)])
      expect(found).toEqual({
        ...settings(),
        'vm.overcommit_memory': '1',
        'vm.panic_on_oom': '0',
        'kernel.panic': '10',
        'kernel.panic_on_oops': '1',
        'kernel.keys.root_maxkeys': '1000000',
        'kernel.keys.root_maxbytes': '25000000',
      });
    for (const found of [settings(), settings(true, false)]) expect(Object.keys(found)).not.toContain('kernel.panic');
  });

  it('are applied after all other files in sysctl.d', () => {
    expect(networkUnit(spec, machine)).toMatch(/^After=.* systemd-sysctl\.service/m);
  });
});

describe('kernel settings', () => {
  const STOCK = {
    'net.ipv4.ip_forward': '0',
    'net.ipv4.tcp_retries2': '15',
    'fs.inotify.max_user_instances': '128',
    'fs.inotify.max_user_watches': '1048576',
    'kernel.panic': '0',
    'kernel.panic_on_oops': '0',
  };
  let directory = '';
  const file = () => join(directory, 'state/saved');
  const pathOf = (key: string) => join(directory, 'sys', ...key.split('.'));
  const set = (values: Record<string, string>) => {
    for (const [key, value] of Object.entries(values)) {
      mkdirSync(dirname(pathOf(key)), { recursive: true });
      writeFileSync(pathOf(key), `${value}\n`);
    }
  };
  const values = (of: object = STOCK) =>
    Object.fromEntries(Object.keys(of).map((key) => [key, readFileSync(pathOf(key), 'utf8').trim()]));
  const addBridge = (name: string) => mkdirSync(join(directory, 'net', name, 'bridge'), { recursive: true });
  const run = (script: string) => {
    const moved = script
      .replace(/^PROC_SYS=.*$/m, `PROC_SYS=${directory}/sys`)
      .replace(/^SYS_NET=.*$/m, `SYS_NET=${directory}/net`);
    expect(moved).not.toContain('/proc/sys');
    execFileSync('sh', ['-c', moved, 'sh', file()]);
  };
  const prepare = () => run(prepareKernelScript(spec.machines[0]));
  const restore = () => run(renderScript(restoreKernel));

  beforeEach(() => {
    directory = mkdtempSync(join(tmpdir(), 'kernel-'));
    set(STOCK);
  });
  afterEach(() => rmSync(directory, { recursive: true }));

  it('are raised, and never lowered', () => {
    prepare();
    expect(values()).toEqual({ ...STOCK, 'net.ipv4.ip_forward': '1', 'fs.inotify.max_user_instances': '8192' });
  });

  it('return to their first values, however often the machine has booted', () => {
    addBridge('br0');
    prepare();
    set({ 'kernel.panic': '10', 'kernel.panic_on_oops': '1', 'net.ipv4.tcp_retries2': '8' });
    prepare();
    restore();
    expect(values()).toEqual(STOCK);
    expect(existsSync(file())).toBe(false);
    restore();
    expect(values()).toEqual(STOCK);
  });

  it('get more TCP retries only from a kernel that caps the pause between them', () => {
    run(tuneConnectionsScript());
    expect(values()).toEqual({ ...STOCK, 'net.ipv4.tcp_retries2': '8' });
    set({ 'net.ipv4.tcp_rto_max_ms': '120000' });
    run(tuneConnectionsScript());
    const capped = { 'net.ipv4.tcp_retries2': '100', 'net.ipv4.tcp_rto_max_ms': '1000' };
    expect(values(capped)).toEqual(capped);
  });

  it.each([
    [1, 8192, 131_072, 32_768],
    [16, 262_144, 524_288, 262_144],
    [2, 1_000_000, 1_000_000, 1_000_000],
  ])('with %i CPUs turn a conntrack limit of %i into %i, until they are restored', (cpus, before, max, buckets) => {
    const table = (entries: number, size: number) => ({
      'net.netfilter.nf_conntrack_max': String(entries),
      'net.netfilter.nf_conntrack_buckets': String(size),
    });
    const stock = table(before, before);
    set(stock);
    prepare();
    run(`getconf() { echo ${cpus}; }\n${tuneConnectionsScript()}`);
    expect(values(stock)).toEqual(table(max, buckets));
    restore();
    expect({ ...values(), ...values(stock) }).toEqual({ ...STOCK, ...stock });
  });

  it('keep forwarding on for a Docker that was started since', () => {
    prepare();
    addBridge('docker0');
    restore();
    expect(values()).toEqual({ ...STOCK, 'net.ipv4.ip_forward': '1' });
  });

  it.each([true, false])('return to what an earlier release has saved (up first: %s)', (hasRunUp) => {
    mkdirSync(dirname(file()));
    writeFileSync(
      `${file()}.json`,
      `${JSON.stringify({ 'net.ipv4.ip_forward': '0', 'kernel.panic': '0' }, null, 2)}\n`,
    );
    set({ 'net.ipv4.ip_forward': '1', 'kernel.panic': '10' });
    if (hasRunUp) prepare();
    restore();
    expect(values()).toEqual(STOCK);
    expect(existsSync(`${file()}.json`)).toBe(false);
  });
});
