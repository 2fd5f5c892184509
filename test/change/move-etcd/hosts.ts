// Hosts for etcd alone: namespaces on a switch without an uplink. They have no default route and no systemd.
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { execa } from 'execa';
import { runCommand } from '../../../src/core/processes/command.ts';
import type { Machine } from '../../../src/machines/machine.ts';
import { machineFromExec } from '../../../src/machines/remote-files.ts';

const BOOT = `disk=$1; shift
mkdir -p "$disk/etc" "$disk/lib/etcd" "$disk/local/bin"
cp -a /etc/alternatives /etc/passwd /etc/group /usr/lib/os-release "$disk/etc"
ln -sf "$@" "$disk/local/bin"
ln -sf /bin/true "$disk/local/bin/systemctl"
mount --bind "$disk/etc" /etc
mount --bind "$disk/lib" /var/lib
mount --bind "$disk/local" /usr/local
mount -t tmpfs tmpfs /run
ip link set lo up`;

/** Its first process reaps the others, and ends with this process. */
async function unshare(script: string, ...args: readonly string[]): Promise<ChildProcess> {
  const shell = ['bash', '-ec', `${script}\necho up; cat; exit`, 'init', ...args];
  const child = spawn('unshare', ['--net', '--pid', '--kill-child', '--mount-proc', ...shell]);
  const [first] = await Promise.race([once(child.stdout, 'data'), once(child.stderr, 'data')]);
  if (String(first) !== 'up\n') throw new Error(String(first));
  return child;
}

/** The kernel kills every process of the namespace. */
async function end(child: ChildProcess | undefined): Promise<void> {
  child?.stdin?.end();
  if (child) await once(child, 'exit');
}

export class Hosts {
  readonly #running = new Map<string, ChildProcess>();
  readonly #directory: string;
  readonly #programs: readonly string[];
  #switch: ChildProcess | undefined;
  #links = 0;

  constructor(directory: string, programs: readonly string[]) {
    this.#directory = directory;
    this.#programs = programs;
  }

  async boot(name: string, address: string): Promise<void> {
    this.#switch ??= await unshare('ip link add switch up type bridge');
    const host = await unshare(BOOT, `${this.#directory}/${name}`, ...this.#programs);
    this.#running.set(name, host);
    const ip = ({ pid }: ChildProcess, input: string) =>
      execa('nsenter', ['-t', `${pid}`, '-n', 'ip', '-batch', '-'], { input });
    await ip(this.#switch, `link add port${this.#links++} up master switch type veth peer name eth0 netns ${host.pid}`);
    await ip(host, `address add ${address}/24 dev eth0\nlink set eth0 up`);
  }

  machine(name: string, address: string): Machine {
    const exec: Machine['exec'] = async (ctx, argv, options) => {
      const pid = this.#running.get(name)?.pid;
      if (pid === undefined) throw new Error(`${name} is off`);
      const enter = ['nsenter', '-t', `${pid}`, '-n', '-m', `--pid=/proc/${pid}/ns/pid_for_children`];
      return runCommand(ctx, [...enter, 'env', 'PATH=/usr/local/bin:/usr/sbin:/usr/bin', ...argv], options);
    };
    return machineFromExec(exec, { name, address });
  }

  async kill(names: readonly string[] = [...this.#running.keys()]): Promise<void> {
    const hosts = names.map((name) => this.#running.get(name));
    for (const name of names) this.#running.delete(name);
    await Promise.all(hosts.map(end));
  }

  async remove(): Promise<void> {
    await this.kill();
    await end(this.#switch);
  }
}
