// The file tree of a stock Debian 13, and disks made from it.
import { createHash } from 'node:crypto';
import { appendFile, copyFile, mkdir, readFile, rename, rm, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { execa } from 'execa';
import { silentContext } from '../../../../src/core/context.ts';
import { exists } from '../../../../src/core/files/file.ts';
import { withLock } from '../../../../src/core/files/lock.ts';
import { cacheDir } from '../../../../src/core/files/paths.ts';
import { ROOT } from '../../../support/cli.ts';

export const RELEASE = 'trixie';
/** What Debian's installer adds to the standard system. */
const INSTALLED = 'linux-image-amd64 systemd-sysv dbus apparmor openssh-server sudo';
const SETUP_HOST = join(ROOT, 'scripts/setup-host.sh');

const FSTAB = `/dev/vda / ext4 errors=remount-ro 0 1
/dev/vdb /var/lib/etcd ext4 defaults 0 2
/swapfile none swap sw 0 0
`;

/** Makes a tree once for each `recipe`, and keeps it in quorate's cache. */
export async function cachedTree(name: string, recipe: string, make: (root: string) => Promise<void>): Promise<string> {
  const path = join(cacheDir(), 'test-vm', `${name}-${createHash('sha256').update(recipe).digest('hex').slice(0, 12)}`);
  if (await exists(path)) return path;
  await mkdir(dirname(path), { recursive: true });
  // Two test files run at a time.
  await withLock(silentContext(), `${path}.lock`, `the files of the ${name} VM`, async () => {
    if (await exists(path)) return;
    const unfinished = `${path}.tmp`;
    await removeTree(unfinished);
    await make(unfinished);
    await rename(unfinished, path);
  });
  return path;
}

export async function removeTree(path: string): Promise<void> {
  await execa('rm', ['-rf', '--one-file-system', path]);
}

/** A new server. The user `ops` has sudo. */
export function stockTree(): Promise<string> {
  return cachedTree('stock', [RELEASE, INSTALLED, FSTAB].join('\n'), async (root) => {
    const quick = ['--dpkgopt=force-unsafe-io', `--include=${INSTALLED}`];
    await execa('mmdebstrap', ['--variant=standard', ...quick, RELEASE, root]);
    await execa('chroot', [root, 'useradd', '--create-home', '--shell', '/bin/bash', 'ops']);
    await writeFile(join(root, 'etc/sudoers.d/ops'), 'ops ALL=(root) NOPASSWD: ALL\n', { mode: 0o440 });
    await writeFile(join(root, 'etc/network/interfaces.d/lan'), 'allow-hotplug enp0s16\niface enp0s16 inet dhcp\n');
    await writeFile(join(root, 'etc/fstab'), FSTAB);
    await mkdir(join(root, 'var/lib/etcd'));
    // mke2fs stores zeros as holes, and swapon refuses a file with holes.
    await writeFile(join(root, 'swapfile'), Buffer.alloc(64 * 1024 ** 2, 'x'), { mode: 0o600 });
    await execa('mkswap', ['--quiet', join(root, 'swapfile')]);
    await rm(join(root, 'var/lib/dbus/machine-id'), { force: true });
  });
}

/** The same after the README's `apt install` and `make setup`: a VM reaches no mirror. */
export async function laptopTree(): Promise<string> {
  const setup = await readFile(SETUP_HOST, 'utf8');
  return treeWith('laptop', await stockTree(), `${install('git make libatomic1')}\n${setup}`);
}

/** The laptop of somebody who also runs Docker. Docker loads br_netfilter for some of its settings. */
export async function dockerTree(): Promise<string> {
  const script = `${install('docker.io')}\necho br_netfilter > /etc/modules-load.d/docker.conf`;
  return treeWith('docker', await laptopTree(), script);
}

const install = (packages: string) => `apt-get update -q; apt-get install -qy --no-install-recommends ${packages}`;

/** A copy of `base` after a shell script. */
function treeWith(name: string, base: string, script: string): Promise<string> {
  return cachedTree(name, `${base}\n${script}`, async (root) => {
    await execa('cp', ['--archive', base, root]);
    for (const file of ['etc/resolv.conf', 'etc/hosts']) await copyFile(`/${file}`, join(root, file));
    // Services must not start in a chroot.
    const policy = join(root, 'usr/sbin/policy-rc.d');
    await writeFile(policy, '#!/bin/sh\nexit 101\n', { mode: 0o755 });
    const enter = 'mount -t proc proc "$1/proc" && chroot "$1" sh -ec "$2" && chroot "$1" apt-get clean';
    await execa('unshare', ['--pid', '--fork', '--mount', 'sh', '-c', enter, 'sh', root, script], {
      stdin: 'ignore',
      env: { DEBIAN_FRONTEND: 'noninteractive' },
    });
    await rm(policy);
  });
}

export interface Identity {
  readonly hostname: string;
  readonly address: string;
  readonly resolver: string;
  readonly publicKey: string;
}

/** Makes a disk from `tree`. `add` gets a clone whose files are hard links: it adds files, and changes none. */
export async function makeDisk(
  tree: string,
  disk: string,
  { hostname, address, resolver, publicKey }: Identity,
  add?: (root: string) => Promise<void>,
): Promise<void> {
  const root = `${disk}.tree`;
  await execa('cp', ['--archive', '--link', tree, root]);
  const replace = async (path: string, content: string) => {
    await rm(join(root, path), { force: true });
    await mkdir(dirname(join(root, path)), { recursive: true });
    await appendFile(join(root, path), content);
  };
  try {
    await replace('etc/hostname', `${hostname}\n`);
    await replace('etc/hosts', `127.0.0.1 localhost\n${address} ${hostname}\n`);
    await replace('etc/resolv.conf', `nameserver ${resolver}\n`);
    await replace('etc/machine-id', '');
    await replace('home/ops/.ssh/authorized_keys', publicKey);
    await add?.(root);
    await execa('mke2fs', ['-q', '-t', 'ext4', '-d', root, disk, '30G']);
  } finally {
    await removeTree(root);
  }
}
