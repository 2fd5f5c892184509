// The real script reads a machine in a temporary directory, and the commands of the notes run there.
import { symlinkSync } from 'node:fs';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { healthNotes } from '../../../../../src/cluster/health/health.ts';
import { type BootRiskInput, bootRisks } from '../../../../../src/cluster/health/machines/next-boot.ts';
import { NEXT_BOOT_SCRIPT, parseNextBoot } from '../../../../../src/cluster/machines/next-boot.ts';
import { silentContext } from '../../../../../src/core/context.ts';
import type { MachineFacts } from '../../../../../src/node/facts/facts.ts';
import { SYSCTL_PATH, sysctlSettings } from '../../../../../src/node/host/kernel-settings.ts';
import { rootDisk } from '../../../../helpers/machines/disks.ts';
import { RootedMachine } from '../../../../helpers/machines/rooted-machine.ts';
import { healthyCluster } from '../../../../helpers/observed.ts';
import { makeSpec } from '../../../../helpers/spec/spec.ts';

const spec = makeSpec();
const healthy = await healthyCluster(spec);
const machine = spec.machines.find(({ name }) => name === 'w1') ?? expect.fail('is there');
const facts = healthy.machines.w1?.facts ?? expect.fail('responds');
const ROOT_MOUNT = '20 1 8:1 / / rw shared:1 - ext4 /dev/sda1 rw';
const LOGIND = `#!/bin/sh
case $1 in call) echo 'a(ssssuu) 1 "shutdown" "kubelet" "" "delay" 0 7' ;; *) echo 't 100000000' ;; esac
`;

let host: RootedMachine;
beforeEach(() => {
  host = new RootedMachine();
  host.put(SYSCTL_PATH, sysctlSettings(spec, machine));
  host.put('/proc/self/mountinfo', `${ROOT_MOUNT}\n`);
  host.put('/bin/busctl', LOGIND, 0o755);
  host.put('/bin/blkid', '#!/bin/sh\necho 12-ab\n', 0o755);
  host.put(
    '/bin/systemctl',
    '#!/bin/sh\ncase $1 in -q) [ -e "$ROOT/$2" ] ;; disable) rm "$ROOT/is-enabled" ;; esac\n',
    0o755,
  );
});
afterEach(() => host.remove());

const run = async (argv: readonly string[]) =>
  (await host.machine.exec(silentContext(), argv)).stdout.replaceAll(host.root, '');
const read = async () => parseNextBoot(await run(['sh', '-c', NEXT_BOOT_SCRIPT])) ?? expect.fail('runs to its end');
const risks = async (other: Partial<BootRiskInput> = {}) =>
  bootRisks({ spec, machine, facts, boot: await read(), ...other });

/** There is this one risk, and its command ends it. */
async function expectFixed(what: string, other: Partial<BootRiskInput> = {}): Promise<void> {
  const found = await risks(other);
  expect(found).toEqual([{ what: expect.stringContaining(what), fix: expect.any(Array) }]);
  await run(found[0]?.fix as readonly string[]);
  expect(await risks(other)).toEqual([]);
}

it('reads for how long logind waits for the kubelet', async () => {
  expect((await read()).inhibitSeconds).toBe(100);
  host.put('/bin/busctl', '#!/bin/sh\necho "a(ssssuu) 0"\n', 0o755);
  expect((await read()).inhibitSeconds).toBe(0);
});

describe('sysctls', () => {
  it.each([
    ['/etc/sysctl.d/99-cis.conf', '# hardening\nnet.ipv4.ip_forward=0\n'],
    ['/usr/lib/sysctl.d/95-vendor.conf', '-net/ipv4/ip_forward \t= 0'],
    ['/etc/sysctl.conf', 'net.ipv4.ip_forward = 0\n'],
  ])('are checked for overrides in %s', async (path, text) => {
    host.put(path, text);
    await expectFixed(`${path} overrides net.ipv4.ip_forward = 1 with 0`);
  });

  it("are checked for overrides through Debian's link to sysctl.conf", async () => {
    host.put('/etc/sysctl.conf', 'net.ipv4.ip_forward = 0\n');
    symlinkSync('../sysctl.conf', `${host.root}/etc/sysctl.d/99-sysctl.conf`);
    await expectFixed('/etc/sysctl.conf overrides');
  });

  it('are not overridden by an earlier file, a masked one, or a comment', async () => {
    host.put('/etc/sysctl.d/10-cloud.conf', 'net.ipv4.ip_forward = 0\n');
    host.put('/usr/lib/sysctl.d/99-vendor.conf', 'net.ipv4.ip_forward = 0\n');
    symlinkSync('/dev/null', `${host.root}/etc/sysctl.d/99-vendor.conf`);
    host.put('/etc/sysctl.conf', '#net.ipv4.ip_forward = 0\n');
    expect(await risks()).toEqual([]);
  });

  it('are reported if protectKernelDefaults needs them and an earlier release did not write them', async () => {
    expect(await risks({ spec: { ...spec, kubelet: { protectKernelDefaults: true } } })).toEqual([
      { what: expect.stringContaining('the next boot does not set vm.overcommit_memory'), fix: 'quorate up' },
    ]);
  });
});

it.each(['blacklist overlay', 'install nf-nat /bin/false'])('a module that does not load: %s', async (line) => {
  host.put('/etc/modprobe.d/cis.conf', `blacklist cramfs\ninstall vxlan /sbin/modprobe -i vxlan\n${line}\n`);
  await expectFixed('/etc/modprobe.d/cis.conf keeps the kernel module');
});

it('swap in fstab, for a kubelet that refuses swap', async () => {
  host.put('/etc/fstab', '/swapfile\tnone\tswap\tsw\t0\t0\n/other none swap noauto 0 0\n');
  expect(await risks()).toEqual([]);
  await expectFixed('turns swap on', { machine: { ...machine, kubelet: { failSwapOn: true } } });
});

describe("etcd's own disk", () => {
  const disk = { ...rootDisk(1), path: '/var/lib/etcd', mountPoint: '/var/lib/etcd' };
  const own: { facts: MachineFacts } = { facts: { ...facts, disks: [rootDisk(1), disk] } };
  const mount = (...lines: readonly string[]) =>
    host.put('/proc/self/mountinfo', [ROOT_MOUNT, ...lines, ''].join('\n'));
  const SDB = '30 20 8:16 / /var/lib/etcd rw - xfs /dev/sdb rw';

  it('is reported if it is not in fstab', async () => {
    mount(SDB);
    await expectFixed('/var/lib/etcd is mounted, but not in /etc/fstab', own);
    expect(host.get('/etc/fstab')).toMatch(/^UUID=12-ab \S*\/var\/lib\/etcd xfs nofail,/m);
  });

  it('is reported if it is a bind mount from a disk that is not in fstab', async () => {
    mount('29 20 8:16 / /data rw - xfs /dev/sdb rw', '30 20 8:16 /etcd /var/lib/etcd rw - xfs /dev/sdb rw');
    host.put('/etc/fstab', '/data/etcd /var/lib/etcd/ none bind 0 0\n');
    await expectFixed('/data is mounted, but not in /etc/fstab', own);
  });

  it('is accepted if a mount unit or a container manager mounts it', async () => {
    mount(SDB);
    host.put('/run/systemd/container', '');
    expect(await risks(own)).toEqual([]);
    mount(SDB, '31 30 8:1 /srv/etcd /var/lib/etcd rw - ext4 /dev/sda1 rw');
    expect(JSON.stringify(await risks(own))).toContain('/srv/etcd /var/lib/etcd none bind,');
    host.put('/etc/systemd/system/local-fs.target.wants/var-lib-etcd.mount', '[Mount]\nWhere=/var/lib/etcd\n');
    expect(await risks(own)).toEqual([]);
  });

  it('is reported if it is in memory', async () => {
    mount('30 20 0:50 / /var/lib/etcd rw - tmpfs none rw');
    expect(await risks(own)).toEqual([{ what: '/var/lib/etcd is in memory (tmpfs), and a reboot empties it' }]);
  });

  it('is reported if it is in fstab but not mounted', async () => {
    host.put('/etc/fstab', 'UUID=12-ab /var/lib/etcd xfs nofail 0 2\n');
    expect(await risks({ facts: { ...facts, disks: [{ ...rootDisk(1), otherPaths: ['/var/lib/etcd'] }] } })).toEqual([
      { what: '/var/lib/etcd is not mounted, and the next boot mounts it over the existing data' },
    ]);
  });
});

it('a disk in fstab that was taken out', async () => {
  host.put(
    '/etc/fstab',
    'UUID=0-0 /old ext4 defaults 0 2\nUUID=0-1 /usb ext4 nofail 0 2\n/dev/null /a ext4 defaults\n',
  );
  await expectFixed('needs UUID=0-0 for /old');
});

it.each([
  ['that is stopped', []],
  ['whose rules were flushed', ['/is-active']],
])('a firewall %s', async (_how, marks) => {
  host.put('/etc/nftables.conf', 'table inet filter { chain input { type filter hook input priority 0; } }\n');
  for (const mark of ['/is-enabled', ...marks]) host.put(mark, '');
  expect(await risks()).toEqual([]);
  host.put('/etc/nftables.conf', 'table inet filter { chain input { policy drop; } }\n');
  await expectFixed('the rules of nftables.service are not loaded');
});

it("quorate's files and programs that were edited or deleted", async () => {
  const { '/etc/containerd/config.toml': other = expect.fail('is there'), ...rest } = facts.files;
  const files = { ...rest, '/var/lib/kubelet/config.yaml': other };
  const found = await risks({ facts: { ...facts, files, deletedBinaries: ['/usr/local/bin/kubelet'] } });
  expect(found.map(({ what, fix }) => `${what.split(',')[0]}: ${fix}`)).toEqual([
    '/usr/local/bin/kubelet was deleted: quorate up',
    '/etc/containerd/config.toml was deleted: quorate up',
    '/var/lib/kubelet/config.yaml was changed by hand: quorate plan',
  ]);
});

it('is one note for all machines with the same risk, and one for those that did not say', async () => {
  host.put('/etc/modprobe.d/cis.conf', 'blacklist overlay\n');
  const boots = { cp1: null, w1: await read(), w2: await read() };
  const seen = Object.entries(boots).map(([name, boot]) => [name, { ...healthy.machines[name], boot }]);
  expect(healthNotes(spec, { ...healthy, machines: Object.fromEntries(seen) })).toMatchObject([
    { text: 'cp1: cannot check the boot configuration' },
    {
      text: expect.stringMatching(/^w1, w2: /),
      fix: "quorate machine exec w1,w2 -- sed -i --follow-symlinks '1s/^/#/' /etc/modprobe.d/cis.conf",
    },
  ]);
  expect(parseNextBoot('boot\tcontainer\t\n')).toBeUndefined();
});
