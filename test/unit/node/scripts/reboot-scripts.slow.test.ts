// The scripts of `quorate machine reboot`, on directories of the test's own, with the real apt.
import { execFileSync, spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { chmodSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { describe, expect, it } from 'vitest';
import operatorLock from '../../../../src/change/records/operator-lock.sh';
import { NEXT_BOOT_SCRIPT, parseNextBoot } from '../../../../src/cluster/machines/next-boot.ts';
import { parseUpgrades, upgradeScript } from '../../../../src/machines/apt/upgrade.ts';
import { renderScript } from '../../../../src/node/scripts/script.ts';
import { hasProgram } from '../../../helpers/machines/programs.ts';
import { useDirectory } from '../../../helpers/system/directory.ts';

const root = useDirectory();

function write(path: string, text = ''): string {
  mkdirSync(dirname(join(root, path)), { recursive: true });
  writeFileSync(join(root, path), text);
  return join(root, path);
}

describe('the reason for a reboot', () => {
  function reason(bootedS: number): string {
    const constants = { REBOOT_REQUIRED_PATH: join(root, 'required'), BOOT_DIR: join(root, 'boot') };
    const script = renderScript('. lib/reboot.sh\nreboot_reason', constants)
      .replace('/run/systemd/container', join(root, 'container'))
      .replace('/proc/stat', write('stat', `cpu 1 2\nbtime ${Math.round(bootedS)}\nprocesses 9\n`));
    return execFileSync('sh', ['-uc', script], { encoding: 'utf8' }).trim();
  }

  it('names the packages of /run/reboot-required', () => {
    expect(reason(0)).toBe('');
    write('required');
    expect(reason(0)).toBe('updates need a reboot');
    write('required.pkgs', 'libc6\ndbus\nlibc6\n');
    expect(reason(0)).toBe('updates need a reboot: dbus libc6');
  });

  it('is a kernel that was installed after the boot, and ends with the next boot', () => {
    for (const version of ['6.1.0-9-amd64', '6.1.0-10-amd64']) write(`boot/vmlinuz-${version}`);
    expect(reason(Date.now() / 1000 - 3600)).toBe('Linux 6.1.0-10-amd64 was installed after the last boot');
    expect(reason(Date.now() / 1000 + 3600)).toBe('');
  });
});

it('the heartbeat of a reboot takes a cleared lock again, and yields to another holder', () => {
  const script = renderScript(operatorLock).replaceAll('/run/quorate', root);
  const lock = (...args: string[]) => spawnSync('sh', ['-c', script, 'lock', ...args]).status;
  expect([lock('beat', 'up'), existsSync(join(root, 'operator.lock'))]).toEqual([0, false]);
  expect([lock('beat', 'reboot', '{}'), lock('take', 'other', '{}')]).toEqual([0, 75]);
  expect([lock('drop', 'reboot'), lock('take', 'other', '{}'), lock('beat', 'reboot', '{}')]).toEqual([0, 0, 75]);
});

describe.skipIf(!hasProgram('apt-get'))('apt (needs apt-get)', () => {
  const stanza = (name: string, version: string, more = '') =>
    `Package: ${name}\nVersion: ${version}\nArchitecture: all\nMaintainer: t\nDescription: t\n${more}`;

  /** A system with `installed` at version 1, and a repository with `offered` at version 2. */
  function system(installed: readonly string[], offered: Readonly<Record<string, string>>): NodeJS.ProcessEnv {
    const status = installed.map((name) => stanza(name, '1', 'Status: install ok installed\n'));
    const packages = Object.entries(offered).map(([name, more]) => {
      write(`repo/${name}.deb`, name);
      const sum = createHash('sha256').update(name).digest('hex');
      return stanza(name, '2', `Filename: ${name}.deb\nSize: ${name.length}\nSHA256: ${sum}\n${more}`);
    });
    write('repo/Packages', packages.join('\n'));
    write('etc/apt/sources.list', `deb [trusted=yes] copy:${root}/repo ./\n`);
    for (const directory of ['var/lib/apt/lists/partial', 'var/cache/apt/archives/partial', 'etc/apt/apt.conf.d'])
      mkdirSync(join(root, directory), { recursive: true });
    write('etc/apt/preferences.d/none');
    const dpkg = write('dpkg/status', status.join('\n'));
    const config = `Dir "${root}"; Dir::State::status "${dpkg}"; APT::Sandbox::User "root";\n`;
    return { PATH: process.env.PATH, APT_CONFIG: write('apt.conf', config), DPKG_ADMINDIR: dirname(dpkg) };
  }

  function upgrade(env: NodeJS.ProcessEnv, mode = 'download') {
    const argv = ['-c', upgradeScript({ UPGRADE_DIR: join(root, 'run') }), 'upgrade-packages', mode];
    const { status, stdout, stderr } = spawnSync('sh', argv, { env, input: '', encoding: 'utf8' });
    return { status, stderr, names: [...parseUpgrades(stdout).packages].sort() };
  }

  it('takes new kernels, and neither Kubernetes nor the runtime, nor what would pull them in', () => {
    const cluster = ['kubelet', 'kubernetes-cni', 'containerd.io', 'runc', 'cri-tools', 'etcd-server'];
    const offered = {
      ...Object.fromEntries([...cluster, 'libssl3', 'linux-image-2'].map((name) => [name, ''])),
      'linux-image': 'Depends: linux-image-2\n',
      agent: 'Depends: runc (>= 2)\n',
    };
    const env = system([...cluster, 'libssl3', 'linux-image', 'agent'], offered);
    expect(upgrade(env)).toEqual({ status: 0, stderr: '', names: ['libssl3', 'linux-image', 'linux-image-2'] });
    expect(existsSync(join(root, 'var/cache/apt/archives/libssl3_2_all.deb'))).toBe(true);
    expect(readFileSync(join(root, 'dpkg/status'), 'utf8')).not.toMatch(/hold|Version: 2/);
  });

  it("keeps the owner's pins, except those that would move Kubernetes", () => {
    const env = system(['kubelet', 'libssl3', 'tzdata'], { kubelet: '', libssl3: '', tzdata: '' });
    const pin = (name: string, version: number) => `Package: ${name}\nPin: version ${version}\nPin-Priority: 1001\n\n`;
    write('etc/apt/preferences', pin('libssl3', 1));
    write('etc/apt/preferences.d/kubernetes', pin('kubelet', 2));
    expect(upgrade(env)).toMatchObject({ status: 0, names: ['tzdata'] });
  });

  it.each(['copy', 'file'])('gives dpkg only those packages from a %s: source, and no terminal', (method) => {
    const env = system(['kubelet', 'libssl3'], { kubelet: '', libssl3: '' });
    write('etc/apt/sources.list', `deb [trusted=yes] ${method}:${root}/repo ./\n`);
    const dpkg = write('bin/dpkg', `#!/bin/sh\necho "$DEBIAN_FRONTEND $*" >> ${root}/calls\n`);
    chmodSync(dpkg, 0o755);
    write('etc/apt/apt.conf.d/dpkg', `Dir::Bin::dpkg "${dpkg}"; Dir::Log "${root}";\n`);
    upgrade(env);
    expect(upgrade(env, 'install')).toMatchObject({ status: 0, stderr: '' });
    const calls = readFileSync(join(root, 'calls'), 'utf8');
    expect(calls).toMatch(/^noninteractive --force-confold .*--unpack .*libssl3/m);
    expect(calls).not.toContain('kubelet');
  });

  it('fails if the lists cannot be fetched, instead of finding nothing to upgrade', () => {
    const env = system(['libssl3'], {});
    rmSync(join(root, 'repo'), { recursive: true });
    expect(upgrade(env)).toMatchObject({ status: 100, stderr: expect.stringContaining('Failed to fetch') });
  });

  it.each([
    ['Unattended-Upgrade::Automatic-Reboot "true";', true],
    ['Unattended-Upgrade { Automatic-Reboot "1"; };', true],
    ['//Unattended-Upgrade::Automatic-Reboot "true";\nUnattended-Upgrade::Automatic-Reboot-WithUsers "true";', false],
    ['Unattended-Upgrade::Automatic-Reboot "false";', false],
  ])('reboots by itself with %j: %s', (text, expected) => {
    const env = { ...system([], {}), DBUS_SYSTEM_BUS_ADDRESS: 'unix:path=/nonexistent' };
    write('etc/apt/apt.conf.d/50unattended-upgrades', `${text}\n`);
    const { stdout } = spawnSync('sh', ['-c', NEXT_BOOT_SCRIPT], { env, encoding: 'utf8' });
    expect(parseNextBoot(stdout)?.rebootsUnattended).toBe(expected);
  });
});
