// A machine in a chroot with namespaces of its own, for scripts that mount and delete. It sees only this host's
// programs, read-only. Its mounts end with each command; its files stay.
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import type { Machine } from '../../../src/machines/machine.ts';

const NAMESPACES = ['--map-root-user', '--mount', '--net', '--pid', '--fork', '--kill-child'];
const ENTER = `set -e
root=$1; shift
mount --bind "$root" "$root"
for dir in /bin /sbin /lib /lib64 /usr/bin /usr/sbin /usr/lib /usr/lib64 /etc/alternatives; do
  [ -d $dir ] || continue
  mkdir -p "$root$dir"; mount --bind -o ro $dir "$root$dir"
done
mkdir -p "$root/proc" "$root/dev"; touch "$root/dev/null"
mount -t proc proc "$root/proc"; mount --bind /dev/null "$root/dev/null"
exec chroot "$root" env PATH=/fakes:/usr/sbin:/usr/bin:/sbin:/bin "$@"`;

export interface Outcome {
  readonly exitCode: number;
  readonly stdout: string;
  readonly stderr: string;
}

export class ChrootMachine {
  readonly root: string = mkdtempSync(join(tmpdir(), 'quorate-chroot-'));
  /** Shell commands before each command, such as mounts. */
  boot = '';
  readonly machine = {
    name: 'w1',
    exec: async (_ctx: unknown, argv: readonly string[]) => ({ ...this.run(argv), argv, machine: 'w1' }),
  } as unknown as Machine;

  constructor() {
    this.fake('systemctl', '[ "$1" != is-active ]');
    const absent = ['nft', 'ip', 'iptables-save', 'ip6tables-save', 'dpkg-query', 'ctr', 'kubeadm', 'snap'];
    for (const name of absent) this.fake(name, 'exit 1');
    this.fake('sleep', '');
  }

  fake(name: string, script: string): void {
    this.put(`/fakes/${name}`, `#!/bin/sh\n${script}\n`);
  }

  run(argv: readonly string[]): Outcome {
    const inside = ['sh', '-c', `set -e\n${this.boot}\n"$@"`, 'boot', ...argv];
    const args = [...NAMESPACES, 'sh', '-c', ENTER, 'enter', this.root, ...inside];
    const env = { PATH: `${process.env.PATH}:/usr/sbin:/sbin` };
    const { status, stdout, stderr } = spawnSync('unshare', args, { encoding: 'utf8', env });
    return { exitCode: status ?? -1, stdout, stderr };
  }

  put(path: string, content: string | Uint8Array = 'x'): void {
    mkdirSync(dirname(join(this.root, path)), { recursive: true });
    writeFileSync(join(this.root, path), content, { mode: 0o755 });
  }

  get(path: string): string {
    return readFileSync(join(this.root, path), 'utf8');
  }

  /** Those of the paths that exist. They must not lead through absolute links. */
  existing(paths: readonly string[]): readonly string[] {
    return paths.filter((path) => existsSync(join(this.root, path)));
  }

  remove(): void {
    rmSync(this.root, { recursive: true, force: true });
  }
}

/** Some hosts allow no user namespaces. */
export function canChroot(): boolean {
  const machine = new ChrootMachine();
  const { exitCode } = machine.run(['true']);
  machine.remove();
  return exitCode === 0;
}
