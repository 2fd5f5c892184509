// Hosts with nothing but an operating system. Each has a disk of its own, and loses unsynced data with its power.

import { mkdir, rm, symlink, writeFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { execa } from 'execa';
import { requiredArtifacts } from '../../../src/artifacts/catalog.ts';
import { pullArtifacts } from '../../../src/artifacts/pull.ts';
import { silentContext } from '../../../src/core/context.ts';
import { exists, readTextOrUndefined } from '../../../src/core/files/file.ts';
import { stateDir } from '../../../src/core/files/paths.ts';
import { allCgroups } from '../../../src/machines/local/cgroups.ts';
import { ensureNat } from '../../../src/machines/local/firewall.ts';
import { readHostFacts } from '../../../src/machines/local/host-facts.ts';
import { bakeNodeImage, type NodeImage } from '../../../src/machines/local/images/node-image.ts';
import { createLocalDriver } from '../../../src/machines/local/index.ts';
import { linkName, machineLayout } from '../../../src/machines/local/layout.ts';
import { machineNetworkOf, setLinkDown } from '../../../src/machines/local/network.ts';
import { readClusterRecord } from '../../../src/machines/local/records.ts';
import { findInitPid, liveSupervisor } from '../../../src/machines/local/supervisor.ts';
import type { Machine, MachineProvider } from '../../../src/machines/machine.ts';
import { loadSpec } from '../../../src/spec/load.ts';
import type { ClusterSpec, MachineSpec } from '../../../src/spec/types.ts';
import { makeSpec, type SpecOptions } from '../../helpers/spec/spec.ts';
import { type Boot, Volumes } from '../san/volumes.ts';
import { until } from '../wait.ts';
import { asFirmware } from './firmware.ts';
import { LoopDisk } from './loop-disk.ts';

const ctx = silentContext();
/** own-boot-unit.sh makes it. */
const NETWORK_PATH = '/etc/default/machine-network';
const driver = createLocalDriver();
const power = driver.provider as MachineProvider;

/** The binaries and container images of a cluster.yaml. */
export async function nodeImageOf(file: string): Promise<NodeImage> {
  const { spec } = await loadSpec(file);
  return bakeNodeImage(ctx, await pullArtifacts(ctx, requiredArtifacts(spec), {}));
}

export interface RackOptions extends SpecOptions {
  /** Hosts whose disk has the option canHang. */
  readonly hanging?: readonly string[];
}

export class Rack {
  readonly volumes: Volumes;
  readonly #spec: ClusterSpec;
  readonly #disks: string;
  readonly #hanging: readonly string[];

  constructor({ hanging = [], ...options }: RackOptions) {
    this.#hanging = hanging;
    this.#spec = makeSpec({ ...options, driver: 'local' });
    this.#disks = join(stateDir(), 'test-disks', this.#spec.name);
    this.volumes = new Volumes(join(this.#disks, 'volumes'), {
      running: () => this.running(),
      hasFile: (host, path) => exists(join(machineLayout(this.#spec.name, host).upper, path)),
    });
  }

  /** Also those that are not installed. */
  get machines(): readonly MachineSpec[] {
    return this.#spec.machines;
  }

  machine(name: string): MachineSpec {
    const machine = this.machines.find((one) => one.name === name);
    if (machine === undefined) throw new Error(`the rack has no host ${name}`);
    return machine;
  }

  /** Runs commands without SSH. */
  console(name: string): Machine {
    return driver.machine(this.#spec, this.machine(name));
  }

  disk(name: string): LoopDisk {
    const options = { hasWriteCache: true, canHang: this.#hanging.includes(name) };
    return new LoopDisk(join(this.#disks, this.machine(name).name), options);
  }

  /** The host's port on the bridge. */
  link(name: string): string {
    return linkName(this.#spec.name, this.machine(name).name);
  }

  async cgroups(name: string): Promise<readonly string[]> {
    return allCgroups(await readHostFacts(), this.#spec.name, this.machine(name).name);
  }

  /** Meanwhile the host's processes get a thousandth of a CPU, as under a load that this host could not afford. */
  async whileStarved(name: string, work: () => Promise<unknown>): Promise<void> {
    const limits = { 'cpu.max': '1000 1000000', 'cpu.cfs_period_us': '1000000', 'cpu.cfs_quota_us': '1000' };
    const before: (readonly [path: string, value: string])[] = [];
    try {
      for (const directory of await this.cgroups(name))
        for (const [file, limit] of Object.entries(limits)) {
          const value = await readTextOrUndefined(join(directory, file));
          if (value === undefined) continue;
          before.unshift([join(directory, file), value]);
          await writeFile(join(directory, file), limit);
        }
      if (before.length === 0) throw new Error(`${name} has no cgroup of the CPU controller`);
      await work();
    } finally {
      for (const [path, value] of before) await writeFile(path, value);
    }
  }

  /** Removes what an earlier run left, and makes the network. */
  async prepare(): Promise<void> {
    await this.remove();
    await power.prepareHost(ctx, this.#spec);
    await mkdir(this.#disks, { recursive: true, mode: 0o700 });
  }

  /** Boots the host from a new disk, which has the binaries and container images of `image`. */
  async install(
    name: string,
    local: MachineSpec['local'] = this.machine(name).local,
    image?: NodeImage,
  ): Promise<void> {
    await this.destroy(name);
    const { provider } = image === undefined ? driver : createLocalDriver({ nodeImage: async () => image });
    await provider?.create(ctx, this.#spec, { ...this.machine(name), local });
    const disk = this.disk(name);
    await disk.format();
    // The driver's own records stay behind: it must find the host's processes when the disk is dead.
    const { upper, work, binds } = machineLayout(this.#spec.name, name);
    const directories = [upper, work, ...Object.values(binds)];
    await execa('mv', [...directories, disk.path]);
    for (const directory of directories) await symlink(join(disk.path, basename(directory)), directory);
    await this.switchOn(name);
  }

  /** Saves what a test has set up on the host. */
  async sync(name: string): Promise<void> {
    await this.console(name).exec(ctx, ['sync', '--file-system', '/']);
  }

  /** The links go first, so that no peer and no client hears from a host whose disk has stopped. */
  async cutPower(...names: readonly string[]): Promise<void> {
    await Promise.all(names.map((name) => setLinkDown(ctx, this.link(name))));
    await Promise.all(
      names.map(async (name) => {
        await this.volumes.losePower(name);
        const disk = this.disk(name);
        if (await disk.isMounted()) await disk.fail();
        await power.kill(ctx, this.#spec, this.machine(name));
        await disk.unmount();
      }),
    );
  }

  async switchOn(...names: readonly string[]): Promise<void> {
    for (const name of names) await this.disk(name).mount();
    await Promise.all(names.map((name) => power.start(ctx, this.#spec, this.machine(name))));
  }

  async isOn(name: string): Promise<boolean> {
    return (await liveSupervisor(machineLayout(this.#spec.name, name).supervisor)) !== undefined;
  }

  /** Undefined while the host has no init process. */
  async bootOf(host: string): Promise<Boot | undefined> {
    const supervisor = await liveSupervisor(machineLayout(this.#spec.name, host).supervisor);
    if (supervisor === undefined) return undefined;
    const pid = await findInitPid(supervisor);
    return pid === undefined ? undefined : { host, pid, id: `${supervisor.startTicks}-${pid}` };
  }

  async running(): Promise<readonly Boot[]> {
    const boots = await Promise.all(this.machines.map(({ name }) => this.bootOf(name)));
    return boots.filter((boot) => boot !== undefined);
  }

  /** Cuts the power of these hosts, and boots them at these addresses. They need own-boot-unit.sh and an SSH server. */
  async bootAt(addresses: Readonly<Record<string, string>>): Promise<void> {
    for (const [name, address] of Object.entries(addresses)) {
      const content = await this.#networkAt(address);
      await this.console(name).writeFiles(ctx, [{ path: NETWORK_PATH, content, mode: 0o644 }]);
    }
    const names = Object.keys(addresses);
    await this.cutPower(...names);
    for (const name of names) await this.disk(name).mount();
    await Promise.all(names.map((name) => this.#bootUntilLogin(name)));
    // Another host may have had one of the addresses.
    for (const address of Object.values(addresses)) await execa('ip', ['neighbour', 'flush', 'to', address]);
  }

  /** Boots `to` from a copy of the disk of `from`, which keeps running. It keeps its own container images. */
  async bootCopy(from: string, to: string, address: string): Promise<void> {
    await this.cutPower(to);
    await this.disk(to).mount();
    const { upper, binds } = machineLayout(this.#spec.name, to);
    for (const directory of [upper, binds.kubelet, binds.etcd].map((path) => basename(path))) {
      // A file may vanish during the copy.
      await until(`${directory} of ${from} is copied`, async () => {
        await rm(join(this.disk(to).path, directory), { recursive: true, force: true });
        return execa('cp', ['-ax', join(this.disk(from).path, directory), this.disk(to).path]);
      });
    }
    await writeFile(join(upper, NETWORK_PATH), await this.#networkAt(address));
    await this.#bootUntilLogin(to);
  }

  /** Returns the host's network settings. */
  async #networkAt(address: string): Promise<string> {
    const gateway = address.replace(/\d+$/, '1');
    await this.#addSubnet(gateway);
    return `ADDRESS=${address}\nPREFIX_LENGTH=24\nGATEWAY=${gateway}\n`;
  }

  /** The first subnet stays on the bridge, so that no packet for an old address leaves this host. */
  async #addSubnet(gateway: string): Promise<void> {
    const home = machineNetworkOf(this.#spec);
    if (gateway === home.gateway) return;
    const { bridge = '' } = (await readClusterRecord(this.#spec.name)) ?? {};
    const { podSubnet, serviceSubnet } = this.#spec.networking;
    await execa('ip', ['address', 'replace', `${gateway}/24`, 'broadcast', '+', 'dev', bridge]);
    await ensureNat(ctx, bridge, `{ ${home.subnet}, ${gateway.replace(/1$/, '0')}/24 }`, [podSubnet, serviceSubnet]);
  }

  /** The boot itself does not finish while keepalived waits for the host's old address. */
  async #bootUntilLogin(name: string): Promise<void> {
    const waiting = new AbortController();
    const booted = power.start({ ...ctx, signal: waiting.signal }, this.#spec, this.machine(name));
    const script = 'for unit in machine-boot ssh systemd-user-sessions; do systemctl is-active $unit || exit; done';
    const login = until(`${name} accepts logins`, () => this.console(name).exec(ctx, ['sh', '-c', script]));
    await Promise.race([login, booted.then(() => login)]).finally(() => waiting.abort());
  }

  async reboot(name: string): Promise<void> {
    await power.stop(ctx, this.#spec, this.machine(name));
    await this.switchOn(name);
  }

  /** Boots these hosts whenever they reboot, until `done` is settled. */
  asFirmware(done: Promise<unknown>, names: readonly string[]): Promise<void> {
    return asFirmware(done, () => names.map((name) => power.start(ctx, this.#spec, this.machine(name))));
  }

  /** The hosts lose their power at once, and then their disks. */
  async destroy(...names: readonly string[]): Promise<void> {
    await this.cutPower(...names);
    for (const name of names) {
      await power.destroy(ctx, this.#spec, this.machine(name));
      await this.disk(name).remove();
    }
  }

  async remove(): Promise<void> {
    await this.destroy(...this.machines.map(({ name }) => name));
    await this.volumes.remove();
    await power.releaseHost(ctx, this.#spec);
    await rm(this.#disks, { recursive: true, force: true });
  }
}
