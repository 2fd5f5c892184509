// A QEMU machine with Debian's own kernel, systemd, cgroup v2, AppArmor, swap, and a disk for etcd.
import { mkdir, readFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { execa } from 'execa';
import { shellQuote } from '../../../../src/core/text.ts';
import { logPath, type Ran, runLogged, succeeded } from '../../../support/logged.ts';
import { until } from '../../../support/wait.ts';
import { addClockFollower, leadClock } from './clock.ts';
import { MAC, openLan, startInNamespace, TAP } from './lan.ts';
import { makeDisk, removeTree } from './system.ts';

const HAS_KVM = process.env.QUORATE_TEST_KVM === '1';
/** An emulated CPU is 10 to 20 times slower. */
export const TIME_FACTOR: number = HAS_KVM ? 1 : 20;
export const VM_DEADLINE = { everyMs: 3000, deadlineMs: 30 * 60_000 } as const;

const KVM = ['-accel', 'kvm', '-cpu', 'host'];
/** One thread needs no memory barriers, and leaves a core for a second VM. */
const EMULATION = ['-accel', 'tcg,thread=single,tb-size=2048', '-cpu', 'Nehalem'];
/** Each instruction takes a nanosecond of the VM's time. */
const INSTRUCTION_CLOCK = ['-icount', 'shift=0,sleep=on'];
/** QEMU translates code again at each new address, so addresses must not be random. */
const FOR_EMULATION = [
  // A control plane requests more than one CPU. The second stays idle, so that neither spins waiting for the other.
  'isolcpus=1',
  ...['norandmaps', 'nokaslr', 'mitigations=off', 'init_on_alloc=0', 'cryptomgr.notests', 'nowatchdog'],
  ...['systemd.default_timeout_start_sec=900', 'systemd.default_device_timeout_sec=900'],
];

export interface VmOptions {
  readonly name: string;
  /** From system.ts. */
  readonly tree: string;
  /** Three bytes of its /24. */
  readonly prefix: string;
  readonly bridge?: string;
  /** The private key that logs in as `ops`. */
  readonly keyPath: string;
  /**
   * Under emulation, a slow clock follows the VM's instructions and falls behind while it is busy. An API server needs
   * that: it exits when its start takes longer than its own fixed timeouts. With `slow, dated` this host sets the date.
   */
  readonly clock?: 'slow' | 'slow, dated';
  /** Adds files to its disk. */
  readonly add?: (root: string) => Promise<void>;
}

export interface Vm {
  readonly address: string;
  readonly gateway: string;
  /** The network namespace of the gateway. */
  readonly namespace: string;
  /** Runs a shell command as root, and logs it with its output. */
  run(command: string, input?: string, options?: { readonly isQuiet?: boolean }): Promise<Ran>;
  /** The same; returns standard output, or fails with all output. */
  must(...args: Parameters<Vm['run']>): Promise<string>;
  /** `systemctl reboot`. Returns when the next boot is complete. */
  reboot(): Promise<void>;
  remove(): Promise<void>;
}

export async function startVm(options: VmOptions): Promise<Vm> {
  const { name, tree, prefix, bridge, keyPath, add } = options;
  const namespace = `qvm-${name}`;
  // Beside the tree, for hard links.
  const directory = join(dirname(tree), `running-${name}`);
  await removeTree(directory);
  await mkdir(directory);
  const lan = await openLan(namespace, prefix, bridge);
  const { address, gateway } = lan;
  const [root, etcd] = [join(directory, 'root.img'), join(directory, 'etcd.img')];
  const publicKey = await readFile(`${keyPath}.pub`, 'utf8');
  await makeDisk(tree, root, { hostname: name, address, resolver: gateway, publicKey }, async (files) => {
    if (isDated(options)) await addClockFollower(files);
    await add?.(files);
  });
  const stopClock = isDated(options) ? leadClock(address) : () => {};
  await execa('mke2fs', ['-q', '-t', 'ext4', etcd, '4G']);
  const qemu = startInNamespace(namespace, qemuArgv(options, [root, etcd]));
  const { run, must } = shellOf(address, keyPath, directory, logPath(`vm-${name}`));
  const booted = (former?: string) =>
    Promise.race([
      until(`${name} has booted`, () => bootIdOnceUp(must, former), VM_DEADLINE),
      qemu.then(({ stderr }) => Promise.reject(new Error(`QEMU has exited: ${stderr}`))),
    ]);
  const remove = async () => {
    stopClock();
    qemu.kill();
    await qemu;
    await lan.close();
    await removeTree(directory);
  };
  let bootId = await booted();
  const reboot = async () => {
    await run('systemctl reboot');
    bootId = await booted(bootId);
  };
  return { address, gateway, namespace, run, must, reboot, remove };
}

const isDated = ({ clock }: VmOptions): boolean => clock === 'slow, dated' && !HAS_KVM;

function qemuArgv({ name, tree, clock }: VmOptions, disks: readonly string[]): readonly string[] {
  const cpu = HAS_KVM ? KVM : [...EMULATION, ...(clock ? INSTRUCTION_CLOCK : [])];
  const kernel = ['root=/dev/vda', 'ro', 'console=ttyS0', 'quiet', ...(HAS_KVM ? [] : FOR_EMULATION)];
  return [
    ...['qemu-system-x86_64', ...cpu, '-machine', 'q35', '-smp', '2', '-m', '6G', '-nodefaults', '-display', 'none'],
    ...['-kernel', join(tree, 'vmlinuz'), '-initrd', join(tree, 'initrd.img'), '-append', kernel.join(' ')],
    ...disks.flatMap((disk) => ['-drive', `file=${disk},format=raw,if=virtio,cache=unsafe`]),
    ...['-netdev', `tap,id=lan,ifname=${TAP},script=no,downscript=no`],
    ...['-device', `virtio-net-pci,netdev=lan,addr=0x10,mac=${MAC}`, '-device', 'virtio-rng-pci'],
    ...['-serial', `file:${logPath(`vm-${name}-console`)}`],
  ];
}

async function bootIdOnceUp(must: Vm['must'], former?: string): Promise<string | undefined> {
  const id = await must('systemctl is-active -q multi-user.target && cat /proc/sys/kernel/random/boot_id');
  return id === former ? undefined : id;
}

function shellOf(address: string, keyPath: string, directory: string, log: string): Pick<Vm, 'run' | 'must'> {
  const options = Object.entries({
    IdentitiesOnly: 'yes',
    BatchMode: 'yes',
    ConnectTimeout: 60,
    ServerAliveInterval: 30,
    ServerAliveCountMax: 10,
    StrictHostKeyChecking: 'accept-new',
    UserKnownHostsFile: join(directory, 'known_hosts'),
    LogLevel: 'error',
  }).flatMap(([key, value]) => ['-o', `${key}=${value}`]);
  const ssh = ['ssh', '-F', '/dev/null', '-i', keyPath, ...options, `ops@${address}`];
  const run: Vm['run'] = (command, input = '', more = {}) =>
    runLogged(log, `# ${command}`, [...ssh, `sudo bash -c ${shellQuote(command)}`], { input, ...more });
  return { run, must: async (command, ...rest) => succeeded(command, await run(command, ...rest)) };
}
