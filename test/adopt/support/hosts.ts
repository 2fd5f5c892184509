// Hosts with an operating system, sshd and Debian's containerd. No file of a cluster on them is quorate's.

import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { silentContext } from '../../../src/core/context.ts';
import { cacheDir } from '../../../src/core/files/paths.ts';
import { createLocalDriver } from '../../../src/machines/local/index.ts';
import { machineLayout } from '../../../src/machines/local/layout.ts';
import type { MachineProvider } from '../../../src/machines/machine.ts';
import type { MachineSpec } from '../../../src/spec/types.ts';
import { makeSpec } from '../../helpers/spec/spec.ts';
import { type SshLab, startServer, writeConfig } from '../../machines/drivers/ssh-subject.ts';
import { asFirmware } from '../../support/hosts/firmware.ts';
import ownerScript from './owner.sh';
import { writeImages, writePackages } from './software.ts';

/** Of the cluster that kubeadm builds. Packets for them do not leave the hosts' network. */
export const SUBNETS = { podSubnet: '10.244.0.0/16', serviceSubnet: '10.96.0.0/12' };

const HOME = join(cacheDir(), 'test-adopt');
const COMMAND_MS = 15 * 60_000;
const PARTS_OF_A_DISK = ['upper', 'containerd', 'kubelet', 'etcd'];
/** Programs, packages and layers are replaced, never edited, so copies of a disk share them. */
const COPY_DISK = `set -eu; mkdir -p "$2"; cd "$1"; to=$2; shift 2
  (cd "$to" && rm -rf "$@" work/*)
  find "$@" -type f -size +2M \\( -perm -u+x -o -path '*/blobs/*' -o -name '*.deb' \\) > "$to/shared"
  tar --xattrs --xattrs-include='*' --sparse --warning=none --no-wildcards -X "$to/shared" -c "$@" |
    tar --xattrs --xattrs-include='*' -xp -C "$to"
  xargs -r -a "$to/shared" cp -l --parents -t "$to"; rm "$to/shared"`;

const ctx = silentContext();
const local = createLocalDriver();
const power = local.provider as MachineProvider;

/** cp1 to cp3 at .11, w1 and w2 at .21, etcd1 to etcd3 at .31. A host exists once it is added. */
export class Hosts {
  /** For the kubeconfig, cluster.yaml and saved disks. */
  readonly directory: string;
  readonly ssh: SshLab;
  readonly prefix: string;
  /** The versions of Kubernetes that the hosts can install. */
  readonly versions: readonly string[];
  private readonly spec;

  /** `prefix`: the first three bytes of their /24. */
  constructor(name: string, prefix: string, versions: readonly string[]) {
    [this.prefix, this.versions, this.directory] = [prefix, versions, join(HOME, name)];
    const spec = makeSpec({ name: `${name}-h`, prefix, driver: 'local', etcdMachines: 3 });
    this.spec = { ...spec, networking: { ...spec.networking, ...SUBNETS } };
    const at = (file: string) => join(this.directory, file);
    this.ssh = { directory: this.directory, keyPath: at('key'), strangeKeyPath: '', knownHosts: at('known_hosts') };
  }

  get present(): readonly string[] {
    return this.spec.machines.map(({ name }) => name).filter((name) => existsSync(this.diskOf(name).record));
  }

  address(host: string): string {
    return this.machineOf(host).address;
  }

  /** A shell command in a host, without SSH. Returns what it printed. */
  async run(host: string, command: string, input = ''): Promise<string> {
    const argv = ['bash', '--norc', '-euo', 'pipefail', '-c', command];
    return (await this.machine(host).exec(ctx, argv, { stdin: input, timeoutMs: COMMAND_MS })).stdout;
  }

  /** A function of owner.sh. */
  async asOwner(host: string, args: readonly string[], input = ''): Promise<void> {
    await this.machine(host).exec(ctx, ['bash', '--norc', '-c', ownerScript, 'owner', ...args], {
      stdin: input,
      timeoutMs: COMMAND_MS,
    });
  }

  async upload(host: string, from: string, to: string): Promise<void> {
    await this.machine(host).upload(ctx, from, to, 0o755);
  }

  /** Makes and starts hosts with containerd, images and a pod network, without kubeadm. An existing disk is lost. */
  async add(...hosts: readonly string[]): Promise<void> {
    await this.prepare();
    const template = await this.template();
    const lastByte = (host: string) => this.address(host).replace(/.*\./, '');
    const all = this.spec.machines.map(({ name }) => lastByte(name));
    const add = async (host: string) => {
      await this.putDisk(host, template);
      await this.start(host);
      await this.asOwner(host, ['network', this.prefix, lastByte(host), ...all]);
    };
    await Promise.all(hosts.map(add));
  }

  /** Without names: all that exist. */
  async start(...hosts: readonly string[]): Promise<void> {
    await this.each(hosts, async (machine) => {
      await power.start(ctx, this.spec, machine);
      await startServer(ctx, this.ssh, this.machine(machine.name));
    });
  }

  /** Starts hosts that have shut down for a reboot, until `done` is settled. */
  async asFirmware(done: Promise<unknown>): Promise<void> {
    await Promise.all(this.present.map((host) => this.run(host, 'systemctl enable ssh.service')));
    await asFirmware(done, () => this.present.map((host) => power.start(ctx, this.spec, this.machineOf(host))));
  }

  /** Cuts the power. Without names: of all. */
  kill(...hosts: readonly string[]): Promise<void> {
    return this.each(hosts, (machine) => power.kill(ctx, this.spec, machine));
  }

  hasSaved(label: string): boolean {
    return existsSync(this.savedAt(label));
  }

  /** Keeps the disks of all hosts, as a power cut would leave them. Running hosts pause meanwhile. */
  async save(label: string): Promise<void> {
    const draft = `${this.savedAt(label)}.draft`;
    for (const path of [draft, this.savedAt(label)]) rmSync(path, { recursive: true, force: true });
    const writers = (signal: string) =>
      Promise.allSettled(this.present.map((host) => this.run(host, `pkill -${signal} -x 'etcd|kubelet|containerd'`)));
    await writers('STOP');
    await Promise.all(this.present.map((host) => copyDisk(this.diskOf(host).dir, join(draft, host))));
    await writers('CONT');
    renameSync(draft, this.savedAt(label));
  }

  /** Starts the hosts from saved disks, and removes all others. */
  async reset(label: string): Promise<void> {
    await this.destroy();
    await this.prepare();
    const saved = this.spec.machines.filter(({ name }) => existsSync(join(this.savedAt(label), name)));
    await Promise.all(saved.map(({ name }) => this.putDisk(name, join(this.savedAt(label), name))));
    await this.start();
  }

  destroy(...hosts: readonly string[]): Promise<void> {
    return this.each(hosts, (machine) => power.destroy(ctx, this.spec, machine));
  }

  /** Removes what quorate has written on this host for an earlier cluster. */
  forgetOperator(): void {
    const paths = ['cluster.yaml', 'state', 'user-kubeconfig'].map((file) => join(this.directory, file));
    for (const path of paths) rmSync(path, { recursive: true, force: true });
  }

  /** Removes the hosts, their network and the saved disks. */
  async remove(): Promise<void> {
    await this.destroy();
    await power.releaseHost(ctx, this.spec);
    rmSync(this.directory, { recursive: true, force: true });
  }

  private async prepare(): Promise<void> {
    await power.prepareHost(ctx, this.spec);
    if (existsSync(this.ssh.keyPath)) return;
    mkdirSync(join(this.directory, 'host'), { recursive: true, mode: 0o700 });
    for (const path of [join(this.directory, 'host/key'), this.ssh.keyPath]) {
      await execa('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', path]);
    }
    writeConfig(this.ssh, '');
    const hostKey = readFileSync(join(this.directory, 'host/key.pub'), 'utf8');
    writeFileSync(this.ssh.knownHosts, `${this.prefix}.* ${hostKey}`);
  }

  /** The disk that every host starts from. It stays in the cache, because importing the images takes a minute. */
  private async template(): Promise<string> {
    const recipe = /^runtime\(\) \{[\s\S]*?^\}/m.exec(ownerScript)?.[0] ?? '';
    const digest = createHash('sha256').update(`${this.versions} ${recipe}`).digest('hex');
    const template = join(HOME, `template-${digest.slice(0, 12)}`);
    if (existsSync(template)) return template;
    const host = 'w2';
    const { dir, upper } = this.diskOf(host);
    await this.destroy(host);
    await power.create(ctx, this.spec, this.machineOf(host));
    await writePackages(join(upper, 'srv/packages'), this.versions);
    await writeImages(join(upper, 'srv/images'), this.versions);
    await this.start(host);
    await this.asOwner(host, ['runtime']);
    await power.stop(ctx, this.spec, this.machineOf(host));
    for (const path of ['etc/machine-id', 'var/log/journal']) rmSync(join(upper, path), { recursive: true });
    await copyDisk(dir, `${template}.${process.pid}`);
    renameSync(`${template}.${process.pid}`, template);
    await this.destroy(host);
    return template;
  }

  private async putDisk(host: string, from: string): Promise<void> {
    await this.destroy(host);
    await power.create(ctx, this.spec, this.machineOf(host));
    await copyDisk(from, this.diskOf(host).dir);
  }

  private async each(hosts: readonly string[], act: (machine: MachineSpec) => Promise<void>): Promise<void> {
    await Promise.all((hosts.length > 0 ? hosts : this.present).map((host) => act(this.machineOf(host))));
  }

  private savedAt(label: string): string {
    return join(this.directory, 'saved', label);
  }

  private diskOf(host: string) {
    return machineLayout(this.spec.name, host);
  }

  private machine(host: string) {
    return local.machine(this.spec, this.machineOf(host));
  }

  private machineOf(host: string): MachineSpec {
    const machine = this.spec.machines.find(({ name }) => name === host);
    if (machine === undefined) throw new Error(`there is no host ${host}`);
    return machine;
  }
}

async function copyDisk(from: string, to: string): Promise<void> {
  await execa('bash', ['-c', COPY_DISK, 'copy', from, to, ...PARTS_OF_A_DISK]);
}
