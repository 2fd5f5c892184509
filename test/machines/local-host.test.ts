// What the local driver does to this host: clusters side by side, a crash of the host, and nothing left in the end.
import { execFileSync } from 'node:child_process';
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { type Context, silentContext } from '../../src/core/context.ts';
import { runtimeDir } from '../../src/core/files/paths.ts';
import { findImagePart } from '../../src/machines/local/images/kept-images.ts';
import { ensureBaseImage } from '../../src/machines/local/images/rootfs.ts';
import { createLocalDriver } from '../../src/machines/local/index.ts';
import { bridgeName, clusterDir, linkName, machineLayout, rootfsDir } from '../../src/machines/local/layout.ts';
import { readMachineRecord } from '../../src/machines/local/records.ts';
import type { Machine, MachineProvider } from '../../src/machines/machine.ts';
import { debianCodename } from '../../src/machines/packages/debian.ts';
import type { ClusterSpec, MachineSpec } from '../../src/spec/types.ts';
import { recordingContext } from '../helpers/context.ts';
import { makeSpec } from '../helpers/spec/spec.ts';
import { until } from '../support/wait.ts';

const ctx = silentContext();
const driver = createLocalDriver();
const provider = driver.provider as MachineProvider;
const specOf = (name: string, prefix: string, overrides: Partial<ClusterSpec> = {}) =>
  makeSpec({ name, prefix, driver: 'local', controlPlanes: 1, workers: 0, overrides });
const onlyMachine = (spec: ClusterSpec) => spec.machines[0] as MachineSpec;
const used: ClusterSpec[] = [];

async function bringUp(spec: ClusterSpec): Promise<void> {
  used.push(spec);
  await provider.prepareHost(ctx, spec);
  await Promise.all(spec.machines.map((machine) => provider.create(ctx, spec, machine)));
  await Promise.all(spec.machines.map((machine) => provider.start(ctx, spec, machine)));
}

async function bringDown(spec: ClusterSpec): Promise<void> {
  await Promise.all(spec.machines.map((machine) => provider.destroy(ctx, spec, machine)));
  await provider.releaseHost(ctx, spec);
}

const sh = (script: string) => execFileSync('sh', ['-c', script], { encoding: 'utf8' });
const run = async (spec: ClusterSpec, ...argv: string[]) =>
  (await driver.machine(spec, onlyMachine(spec)).exec(ctx, argv)).stdout.trim();

/** Everything on this host that has the cluster's name: processes, links, mounts, rules, control groups, files. */
function traces(spec: ClusterSpec): readonly string[] {
  const found: string[] = [];
  const disk = clusterDir(spec.name);
  if (existsSync(disk)) found.push(disk);
  for (const pid of readdirSync('/proc').filter((name) => /^\d+$/.test(name))) {
    try {
      // A zombie is only an entry in its parent's list.
      if (/\) [ZX] /.test(readFileSync(`/proc/${pid}/stat`, 'utf8'))) continue;
      if (readFileSync(`/proc/${pid}/cmdline`, 'utf8').includes(`${disk}/`)) found.push(`process ${pid}`);
      if (readFileSync(`/proc/${pid}/cgroup`, 'utf8').includes(`/quorate/${spec.name}/`)) found.push(`process ${pid}`);
    } catch {
      // It has ended meanwhile.
    }
  }
  const links = readdirSync('/sys/class/net');
  const ours = [bridgeName(spec.name), ...spec.machines.map(({ name }) => linkName(spec.name, name))];
  found.push(...ours.filter((name) => links.includes(name)));
  if (sh('cat /proc/self/mounts').includes(`${disk}/`)) found.push('a mount');
  if (sh('nft list tables').includes(`quorate-${bridgeName(spec.name)}\n`)) found.push('an nft table');
  const groups = sh('find /sys/fs/cgroup -maxdepth 4 -type d').split('\n');
  found.push(...groups.filter((path) => path.endsWith(`/quorate/${spec.name}`)));
  return found;
}

describe('local machines on this host', () => {
  afterEach(async () => {
    for (const spec of used.splice(0)) await bringDown(spec);
  });

  it('boots an operating system with a network, a name, and an identity of its own', async () => {
    const spec = makeSpec({ name: 'ct-os', prefix: '10.88.12', driver: 'local', controlPlanes: 2, workers: 0 });
    await bringUp(spec);
    const [, second] = spec.machines as [MachineSpec, MachineSpec];
    expect(await run(spec, 'systemctl', 'is-system-running')).toBe('running');
    expect(await run(spec, 'hostname')).toBe('cp1');
    expect(await run(spec, 'ping', '-c', '1', '-W', '2', 'cp2')).toContain('1 received');
    expect(await run(spec, 'ping', '-c', '1', '-W', '2', '10.88.12.1')).toContain('1 received');
    expect(await run(spec, 'ss', '-Hltn')).toBe('');
    const ids = [
      await run(spec, 'cat', '/etc/machine-id'),
      (await driver.machine(spec, second).exec(ctx, ['cat', '/etc/machine-id'])).stdout.trim(),
    ];
    expect(ids[0]).toMatch(/^[0-9a-f]{32}$/);
    expect(ids[0]).not.toBe(ids[1]);
  });

  it('says how a machine gets the release that its file asks for', async () => {
    const spec = specOf('ct-release', '10.88.29');
    await bringUp(spec);
    const other = (await debianCodename(undefined)) === 'trixie' ? 'debian-12' : 'debian-13';
    const machine = { ...onlyMachine(spec), local: { os: other } } as const;
    const recording = recordingContext();
    await provider.prepareHost(recording, { ...spec, machines: [machine] });
    expect(recording.events.filter(({ code }) => code === 'warning')).toMatchObject([
      { data: { text: `cp1 does not run ${other} yet; to recreate the machine: quorate machine replace cp1` } },
    ]);
  });

  it('keeps the machine id over restarts', async () => {
    const spec = specOf('ct-id', '10.88.13');
    await bringUp(spec);
    const before = await run(spec, 'cat', '/etc/machine-id');
    await provider.stop(ctx, spec, onlyMachine(spec));
    await provider.start(ctx, spec, onlyMachine(spec));
    expect(await run(spec, 'cat', '/etc/machine-id')).toBe(before);
  });

  it('starts a machine whose shutdown was interrupted once it is off, instead of taking it for one that runs', async () => {
    const spec = specOf('ct-half-off', '10.88.26');
    await bringUp(spec);
    await run(spec, 'touch', '/run/before');
    // As a kubelet does that has pods to end; logind waits for 5 s.
    const inhibit = ['systemd-inhibit', '--what=shutdown', '--mode=delay', 'sleep', '60'];
    await run(spec, 'systemd-run', '--quiet', ...inhibit);
    await run(spec, 'sh', '-c', 'until systemd-inhibit --list | grep -q sleep; do sleep 0.1; done');
    const controller = new AbortController();
    const emit: Context['emit'] = (code) => void (code === 'machine.changed' && controller.abort());
    const interrupted = { ...ctx, emit, signal: controller.signal };
    await expect(provider.stop(interrupted, spec, onlyMachine(spec))).rejects.toMatchObject({ code: 'ABORTED' });
    await provider.start(ctx, spec, onlyMachine(spec));
    expect(await driver.machine(spec, onlyMachine(spec)).readFile(ctx, '/run/before')).toBeUndefined();
  });

  it('keeps two clusters with equal machine names apart', async () => {
    const [one, two] = [specOf('ct-one', '10.88.14'), specOf('ct-two', '10.88.15')];
    await Promise.all([bringUp(one), bringUp(two)]);
    await driver.machine(one, onlyMachine(one)).writeFiles(ctx, [{ path: '/etc/mark', content: 'one', mode: 0o644 }]);
    expect(await driver.machine(two, onlyMachine(two)).readFile(ctx, '/etc/mark')).toBeUndefined();
    await bringDown(one);
    expect(await run(two, 'hostname')).toBe('cp1');
    expect(traces(one)).toEqual([]);
  });

  it('refuses a subnet that another cluster has, naming it, and leaves nothing', async () => {
    const [holder, late] = [specOf('ct-holder', '10.88.16'), specOf('ct-late', '10.88.16')];
    await bringUp(holder);
    await expect(provider.prepareHost(ctx, late)).rejects.toMatchObject({
      code: 'NETWORK_CLASH',
      message: expect.stringContaining('cluster ct-holder'),
    });
    expect(traces(late)).toEqual([]);
  });

  it('refuses a subnet that an interface of this host has, naming it', async () => {
    sh('ip link add q-ct-foreign type bridge && ip address add 10.88.17.129/25 dev q-ct-foreign');
    try {
      await expect(provider.prepareHost(ctx, specOf('ct-clash', '10.88.17'))).rejects.toMatchObject({
        code: 'NETWORK_CLASH',
        message: expect.stringContaining('interface q-ct-foreign has 10.88.17.129/25'),
      });
    } finally {
      sh('ip link delete q-ct-foreign');
    }
  });

  it('holds a machine to its memory limit', async () => {
    const machine = {
      ...onlyMachine(specOf('ct-limit', '10.88.18')),
      local: { memoryBytes: 256 * 2 ** 20, cpus: 0.5 },
    };
    const spec = specOf('ct-limit', '10.88.18', { machines: [machine] });
    await bringUp(spec);
    const limit = await run(
      spec,
      'sh',
      '-c',
      'cat /sys/fs/cgroup/memory/memory.limit_in_bytes 2>/dev/null || cat /sys/fs/cgroup/memory.max',
    );
    // In cgroup v2 the machine's own root is below its unit, which has the limit.
    expect(['268435456', 'max']).toContain(limit);
  });

  it('takes the link down before it kills, so that no peer hears a word', async () => {
    const spec = makeSpec({ name: 'ct-silent', prefix: '10.88.19', driver: 'local', controlPlanes: 2, workers: 0 });
    await bringUp(spec);
    const [victim, peer] = spec.machines as [MachineSpec, MachineSpec];
    // A connection that the victim's kernel would reset if it could still speak.
    const [listener, talker] = [victim, peer].map((machine) => driver.machine(spec, machine)) as [Machine, Machine];
    const listen = 'socat -u TCP-LISTEN:7000,reuseaddr STDOUT > /dev/null';
    await listener.exec(ctx, ['systemd-run', '--quiet', 'sh', '-c', listen]);
    const speakLater = 'until [ -e /run/speak ]; do sleep 0.1; done; echo late; sleep infinity';
    const talk = `until socat -u 'SYSTEM:${speakLater}' TCP:${victim.address}:7000; do sleep 0.1; done`;
    await talker.exec(ctx, ['systemd-run', '--quiet', 'sh', '-c', talk]);
    const connection = async () =>
      (await talker.exec(ctx, ['ss', '-Htno', 'state', 'established', 'dport', '=', ':7000'])).stdout;
    await until('the connection stands', async () => ((await connection()) === '' ? undefined : true));
    await provider.kill(ctx, spec, victim);
    await talker.exec(ctx, ['touch', '/run/speak']);
    // The third value of the timer counts how often the peer has sent the same again.
    const ending = await until('the peer gets no answer, or a reset', async () => {
      const line = await connection();
      if (line === '') return 'reset';
      return /timer:\(on,[^,]+,[1-9]/.test(line) ? 'silence' : undefined;
    });
    expect(ending).toBe('silence');
  });

  describe("the bridge's MAC address, which machines cache as their gateway's", () => {
    const macOf = (spec: ClusterSpec) => readFileSync(`/sys/class/net/${bridgeName(spec.name)}/address`, 'utf8');

    async function expectKeptThroughRestart(spec: ClusterSpec, mac: string): Promise<void> {
      await provider.kill(ctx, spec, onlyMachine(spec));
      expect(macOf(spec)).toBe(mac);
      await provider.start(ctx, spec, onlyMachine(spec));
      expect(macOf(spec)).toBe(mac);
      expect(await run(spec, 'ping', '-c', '1', '-W', '30', spec.machineNetwork?.gateway ?? '')).toContain(
        '1 received',
      );
    }

    /** As released versions made it: with the address of its port. */
    async function withUnpinnedBridge(name: string, prefix: string): Promise<ClusterSpec> {
      const [spec, bridge] = [specOf(name, prefix), bridgeName(name)];
      await bringUp(spec);
      sh(`ip link delete ${bridge} && ip link add ${bridge} up type bridge`);
      sh(`ip address add ${prefix}.1/24 dev ${bridge} && ip link set ${linkName(name, 'cp1')} master ${bridge}`);
      return spec;
    }

    it('stays when a machine leaves and returns', async () => {
      const spec = specOf('ct-mac', '10.88.41');
      await bringUp(spec);
      await expectKeptThroughRestart(spec, macOf(spec));
    });

    it('is pinned as it is under running machines', async () => {
      const spec = await withUnpinnedBridge('ct-mac2', '10.88.42');
      const mac = macOf(spec);
      await provider.prepareHost(ctx, spec);
      await expectKeptThroughRestart(spec, mac);
    });

    it('is pinned when a stopped cluster starts', async () => {
      const spec = await withUnpinnedBridge('ct-mac3', '10.88.43');
      await provider.kill(ctx, spec, onlyMachine(spec));
      await provider.start(ctx, spec, onlyMachine(spec));
      await expectKeptThroughRestart(spec, macOf(spec));
    });
  });

  it('comes back after the host has crashed and lost processes, bridge, rules and /run', async () => {
    const spec = specOf('ct-crash', '10.88.20');
    await bringUp(spec);
    const machine = onlyMachine(spec);
    await driver.machine(spec, machine).writeFiles(ctx, [{ path: '/var/lib/etcd/mark', content: 'kept', mode: 0o600 }]);
    const [status] = await provider.status(ctx, spec);
    sh(`kill -9 ${status?.pid}`);
    sh(`nft delete table ip quorate-${bridgeName(spec.name)}`);
    sh(`ip link delete ${bridgeName(spec.name)}`);
    rmSync(`${runtimeDir()}/host.lock`, { force: true });
    expect((await provider.status(ctx, spec))[0]?.state).toBe('stopped');
    expect(await provider.isHostPrepared(ctx, spec)).toBe(false);
    await provider.start(ctx, spec, machine);
    expect(await provider.isHostPrepared(ctx, spec)).toBe(true);
    expect(await run(spec, 'cat', '/var/lib/etcd/mark')).toBe('kept');
    expect(await run(spec, 'ping', '-c', '1', '-W', '2', '10.88.20.1')).toContain('1 received');
  });

  describe('when the cache is deleted', () => {
    let cache: string;
    beforeAll(async () => {
      const image = (await findImagePart('rootfs', await ensureBaseImage(ctx, await debianCodename(undefined)))) ?? '';
      cache = mkdtempSync(join(tmpdir(), 'quorate-cache-'));
      process.env.QUORATE_CACHE_DIR = cache;
      sh(`mkdir ${cache}/rootfs && cp -al ${image} ${cache}/rootfs/`);
    });
    afterAll(() => {
      delete process.env.QUORATE_CACHE_DIR;
      rmSync(cache, { recursive: true, force: true });
    });

    it('goes on with its machines, and starts them again', async () => {
      const spec = specOf('ct-cache', '10.88.27');
      await bringUp(spec);
      await driver
        .machine(spec, onlyMachine(spec))
        .writeFiles(ctx, [{ path: '/etc/mark', content: 'kept', mode: 0o600 }]);
      rmSync(cache, { recursive: true });
      // A program that has not run yet is read from the image.
      expect(await run(spec, 'openssl', 'version')).toMatch(/^OpenSSL/);
      expect(await provider.isHostPrepared(ctx, spec)).toBe(true);
      await provider.stop(ctx, spec, onlyMachine(spec));
      await provider.start(ctx, spec, onlyMachine(spec));
      expect(await run(spec, 'cat', '/etc/mark')).toBe('kept');
      const { rootfs = '' } = (await readMachineRecord(spec.name, 'cp1')) ?? {};
      await bringDown(spec);
      // For the next cluster.
      expect(await findImagePart('rootfs', rootfs)).toBe(rootfsDir(rootfs));
    });

    it('makes the image of a machine again that had it in the cache only, and keeps its data', async () => {
      const spec = specOf('ct-lost', '10.88.28');
      await bringUp(spec);
      await driver
        .machine(spec, onlyMachine(spec))
        .writeFiles(ctx, [{ path: '/etc/mark', content: 'kept', mode: 0o600 }]);
      await provider.stop(ctx, spec, onlyMachine(spec));
      const { rootfs = '' } = (await readMachineRecord(spec.name, 'cp1')) ?? {};
      rmSync((await findImagePart('rootfs', rootfs)) ?? '', { recursive: true });
      expect(await provider.isHostPrepared(ctx, spec)).toBe(false);
      await provider.start(ctx, spec, onlyMachine(spec));
      expect(await run(spec, 'cat', '/etc/mark')).toBe('kept');
    });
  });

  it('mends a disk that was left half-made, a process id that was reused, and a foreign mount', async () => {
    const spec = specOf('ct-half', '10.88.21');
    const machine = onlyMachine(spec);
    const layout = machineLayout(spec.name, machine.name);
    await bringUp(spec);
    await provider.kill(ctx, spec, machine);
    sh(`rm ${layout.record}; mount -t tmpfs tmpfs ${layout.root}`);
    expect((await provider.status(ctx, spec))[0]?.state).toBe('absent');
    sh(`echo "${process.pid} 1 $(cat /proc/sys/kernel/random/boot_id)" > ${layout.supervisor}`);
    await expect(driver.machine(spec, machine).exec(ctx, ['true'])).rejects.toMatchObject({
      code: 'MACHINE_UNREACHABLE',
    });
    await provider.create(ctx, spec, machine);
    await provider.start(ctx, spec, machine);
    expect(await run(spec, 'hostname')).toBe('cp1');
  });

  it('leaves nothing behind', async () => {
    const spec = makeSpec({ name: 'ct-gone', prefix: '10.88.22', driver: 'local', controlPlanes: 2, workers: 1 });
    await bringUp(spec);
    expect(traces(spec)).not.toEqual([]);
    await provider.kill(ctx, spec, onlyMachine(spec));
    await bringDown(spec);
    expect(traces(spec)).toEqual([]);
    await bringDown(spec);
  });
});
