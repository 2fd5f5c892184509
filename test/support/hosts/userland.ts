// The programs of a Debian release, to run over files that quorate writes. Nothing of them runs as a service.
import { chmod, mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { execa } from 'execa';
import { atomicLibraryOf } from '../../../src/artifacts/node-runtime.ts';
import { silentContext } from '../../../src/core/context.ts';
import type { FileContent } from '../../../src/core/files/file.ts';
import { BASE_PACKAGES } from '../../../src/machines/local/images/base-packages.ts';
import { findImagePart } from '../../../src/machines/local/images/kept-images.ts';
import { ensureBaseImage } from '../../../src/machines/local/images/rootfs.ts';
import { writeAptSources } from '../../../src/machines/packages/debian.ts';
import { ROOT } from '../cli.ts';

export interface Ran {
  readonly exitCode: number | undefined;
  /** Standard output and standard error. */
  readonly said: string;
}

/**
 * Arguments: lower and upper directory, work directory, root, Node.js, its libatomic, this checkout, then argv. Mounts
 * and networks are its own.
 */
const ENTER = `set -eu
lower=$1 upper=$2 work=$3 root=$4 node=$5 atomic=$6 checkout=$7
shift 7
mount -t overlay userland -o "lowerdir=$lower,upperdir=$upper,workdir=$work" "$root"
mount -t proc proc "$root/proc"
mount --rbind /dev "$root/dev"
mount -t tmpfs tmpfs "$root/run"
# systemd 247 looks for its control group; nothing may change one.
mount -t sysfs sysfs "$root/sys"
mount -t cgroup2 cgroup2 "$root/sys/fs/cgroup"
mount -o remount,bind,ro "$root/sys/fs/cgroup"
mkdir -p "$root/usr/local/bin" "$root$checkout"
touch "$root/usr/local/bin/node"
mount --bind "$node" "$root/usr/local/bin/node"
cp "$atomic" "$root/usr/lib/"
mount --bind "$checkout" "$root$checkout"
ip link set lo up
ip link add eth0 type veth peer name other
ip link set other up
ip address add 10.88.0.11/24 dev eth0
ip link set eth0 up
# Not with exec: as process 1, systemd's programs write their messages to the kernel's log.
chroot "$root" env -i PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin LC_ALL=C.UTF-8 "$@" || exit $?
`;

/** One release: files that are written and commands that run there stay together until it is removed. */
export class Userland {
  private readonly lower: string;
  private readonly directory: string;

  private constructor(lower: string, directory: string) {
    this.lower = lower;
    this.directory = directory;
  }

  /**
   * `suite`: a release that local machines run; or `bullseye`, older than Ubuntu 22.04; or `sid`, with what comes
   * after it.
   */
  static async of(suite: string): Promise<Userland> {
    const directory = await mkdtemp(join(tmpdir(), `quorate-${suite}-`));
    for (const name of ['upper', 'work', 'root']) await mkdir(join(directory, name), { mode: 0o755 });
    if (suite === 'bullseye' || suite === 'sid') {
      const root = join(directory, 'system');
      await bootstrap(suite, root, directory);
      return new Userland(root, directory);
    }
    const id = await ensureBaseImage(silentContext(), suite);
    return new Userland((await findImagePart('rootfs', id)) ?? '', directory);
  }

  async write(files: readonly FileContent[]): Promise<void> {
    for (const { path, content, mode } of files) {
      const target = join(this.directory, 'upper', path);
      await mkdir(dirname(target), { recursive: true, mode: 0o755 });
      await writeFile(target, content, { mode });
      await chmod(target, mode);
    }
  }

  async run(argv: readonly string[], input: string | Uint8Array = ''): Promise<Ran> {
    const at = (name: string) => join(this.directory, name);
    const space = ['--mount', '--net', '--pid', '--fork', '--kill-child', 'sh', '-c', ENTER, 'enter'];
    const node = [process.execPath, (await atomicLibraryOf(silentContext(), process.execPath)) ?? ''];
    const args = [...space, this.lower, at('upper'), at('work'), at('root'), ...node, ROOT, ...argv];
    const { exitCode, all } = await execa('unshare', args, { reject: false, all: true, input });
    return { exitCode, said: all };
  }

  async remove(): Promise<void> {
    await rm(this.directory, { recursive: true, force: true });
  }
}

async function bootstrap(suite: 'bullseye' | 'sid', root: string, directory: string): Promise<void> {
  const sources = await writeAptSources(suite, directory);
  // HAProxy and OpenSSL are in experimental first.
  const next = 'chroot "$1" apt-get install --yes -t experimental haproxy openssl';
  if (suite === 'sid')
    for (const path of [...sources]) {
      const text = withoutParts(await readFile(path, 'utf8'));
      await writeFile(path, text);
      sources.push(join(directory, `next-${basename(path)}`));
      await writeFile(sources.at(-1) ?? '', text.replaceAll(' sid', ' experimental'));
    }
  const options = [
    '--variant=minbase',
    // A mirror of sid may be some weeks old.
    '--aptopt=Acquire::Check-Valid-Until "false"',
    `--include=${BASE_PACKAGES.join(',')}`,
    suite === 'sid' ? `--customize-hook=${next}` : '--setup-hook=/usr/share/mmdebstrap/hooks/merged-usr/setup00.sh',
  ];
  await execa('mmdebstrap', [...options, suite, root, ...sources]);
}

/** sid has neither updates nor security fixes of its own. */
function withoutParts(sources: string): string {
  const paragraphs = sources
    .replace(/^deb .*sid-.*\n/gm, '')
    .replace(/ ?\bsid-\w+/g, '')
    .split('\n\n');
  return paragraphs.filter((paragraph) => !/^Suites:\s*$/m.test(paragraph)).join('\n\n');
}
