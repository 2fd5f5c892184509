// The volumes of a rack: each is an ext4 on a loop device. All state is in files, so it outlives a test process.
import { mkdir, readdir, rename, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { execa } from 'execa';
import { exists, readTextOrUndefined } from '../../../src/core/files/file.ts';
import { loopDevicesOf, makeImage, onLoopMount, SHUT_DOWN } from '../hosts/loop-disk.ts';

/** One boot of a running host. */
export interface Boot {
  readonly host: string;
  readonly id: string;
  /** Of its init, on this host. */
  readonly pid: number;
}

export interface Hosts {
  running(): Promise<readonly Boot[]>;
  /** Also while the host is off. */
  hasFile(host: string, path: string): Promise<boolean>;
}

/** On a host. Its systemd writes it at an orderly end of that boot, and not at a crash or a forced reboot. */
export const shutdownMark = (bootId: string): string => `/var/lib/san-shutdown-${bootId}`;

export class Volumes {
  readonly #directory: string;
  readonly #hosts: Hosts;

  constructor(directory: string, hosts: Hosts) {
    this.#directory = directory;
    this.#hosts = hosts;
  }

  /** Keeps a volume that exists. */
  async create(volume: string): Promise<void> {
    const image = this.#image(volume);
    await mkdir(join(this.#directory, 'staged'), { recursive: true, mode: 0o700 });
    if (!(await exists(image))) {
      await makeImage(`${image}.new`);
      await rename(`${image}.new`, image);
    }
    await execa('losetup', ['--find', '--nooverlap', image]);
  }

  /** As MAJOR:MINOR. */
  async device(volume: string): Promise<string> {
    const [device] = await loopDevicesOf(this.#image(volume));
    if (device === undefined) throw new Error(`there is no volume ${volume}`);
    return device;
  }

  attachedTo(volume: string): Promise<string | undefined> {
    return readTextOrUndefined(this.#attachment(volume));
  }

  /** Returns the slot. It is the host's first free one, as with the LUNs of Azure's disks. */
  async attach(volume: string, host: string): Promise<string> {
    if ((await this.attachedTo(volume)) !== undefined) await this.requireAccess(volume, host);
    const own = (await this.attachedTo(volume)) === host ? await readTextOrUndefined(this.#slot(volume)) : undefined;
    if (own !== undefined) return own;
    let slot = 0;
    while ((await this.inSlot(host, `${slot}`)) !== undefined) slot++;
    await writeFile(this.#slot(volume), `${slot}`);
    await writeFile(this.#attachment(volume), host);
    return `${slot}`;
  }

  async inSlot(host: string, slot: string): Promise<string | undefined> {
    for (const volume of await this.#names())
      if ((await this.attachedTo(volume)) === host && (await readTextOrUndefined(this.#slot(volume))) === slot)
        return volume;
    return undefined;
  }

  async detach(volume: string, host: string): Promise<void> {
    if ((await this.attachedTo(volume)) === host) await rm(this.#attachment(volume));
  }

  /** Refuses other hosts only while the volume is not mounted: a refusal must never hide a double mount. */
  async requireAccess(volume: string, host: string): Promise<void> {
    const holder = await this.attachedTo(volume);
    if (holder === host || (await this.mountedOn(volume)).length > 0) return;
    throw new Error(`volume ${volume} is attached to ${holder ?? 'no host'}, not to ${host}`);
  }

  /** From the mount tables of the running hosts. */
  async mountedOn(volume: string): Promise<readonly string[]> {
    const device = await this.device(volume);
    const hosts: string[] = [];
    for (const boot of await this.#hosts.running()) if (await mountPoint(boot, device)) hosts.push(boot.host);
    return hosts;
  }

  /** The hosts with a process that has the volume in its mount namespace. */
  async heldOn(volume: string): Promise<readonly string[]> {
    const device = await this.device(volume);
    const hosts: string[] = [];
    for (const { host, pid } of await this.#hosts.running()) {
      const script = 'grep -lsE "^[^ ]+ [^ ]+ $0 " "/proc/$1/root/proc"/[0-9]*/mountinfo';
      if ((await execa('sh', ['-c', script, device, `${pid}`], { reject: false })).stdout !== '') hosts.push(host);
    }
    return hosts;
  }

  markStaged(volume: string, boot: Boot): Promise<void> {
    return writeFile(this.#mark(volume, boot), '');
  }

  markUnstaged(volume: string, boot: Boot): Promise<void> {
    return rm(this.#mark(volume, boot), { force: true });
  }

  /** Describes each shutdown with a staged volume, once. */
  async takeEarlyStops(): Promise<readonly string[]> {
    const marks = await this.#list('staged');
    const running = await this.#hosts.running();
    const reports: string[] = [];
    for (const [volume = '', host = '', id = ''] of marks.map((mark) => mark.split('@'))) {
      if (running.some((boot) => boot.host === host && boot.id === id)) continue;
      if (await this.#hosts.hasFile(host, shutdownMark(id)))
        reports.push(`${host} has stopped with volume ${volume} still mounted`);
      await rm(this.#mark(volume, { host, id }));
    }
    return reports;
  }

  /** Drops what the host has not synced. Call it just before the host's processes are killed. */
  async losePower(host: string): Promise<void> {
    const boot = (await this.#hosts.running()).find((one) => one.host === host);
    if (boot === undefined) return;
    for (const volume of await this.#names()) {
      const path = await mountPoint(boot, await this.device(volume));
      if (path) await onLoopMount(this.#image(volume), `/proc/${boot.pid}/root${path}`, ...SHUT_DOWN);
    }
  }

  async remove(): Promise<void> {
    for (const volume of await this.#names()) {
      const { stdout } = await execa('losetup', ['--noheadings', '-O', 'NAME', '--associated', this.#image(volume)]);
      if (stdout !== '') await execa('losetup', ['--detach', stdout.trim()]);
    }
    await rm(this.#directory, { recursive: true, force: true });
  }

  async #names(): Promise<readonly string[]> {
    return (await this.#list('.')).flatMap((file) => /^(.+)\.img$/.exec(file)?.[1] ?? []);
  }

  async #list(folder: string): Promise<readonly string[]> {
    const path = join(this.#directory, folder);
    return (await exists(path)) ? readdir(path) : [];
  }

  #image(volume: string): string {
    return join(this.#directory, `${volume}.img`);
  }

  #attachment(volume: string): string {
    return join(this.#directory, `${volume}.host`);
  }

  #slot(volume: string): string {
    return join(this.#directory, `${volume}.slot`);
  }

  #mark(volume: string, { host, id }: Pick<Boot, 'host' | 'id'>): string {
    return join(this.#directory, 'staged', `${volume}@${host}@${id}`);
  }
}

/** See proc_pid_mountinfo(5). */
async function mountPoint({ pid }: Boot, device: string): Promise<string | undefined> {
  const table = await readTextOrUndefined(`/proc/${pid}/mountinfo`).catch((error: NodeJS.ErrnoException) =>
    // The process is exiting, and has left its namespace.
    error.code === 'EINVAL' ? undefined : Promise.reject(error),
  );
  const mounts = (table ?? '').split('\n').map((line) => line.split(' '));
  return mounts.find((fields) => fields[2] === device)?.[4];
}
