// This host's system without a network. What a command writes goes to a loop disk.

import type { Context } from '../../../src/core/context.ts';
import { type ExecOptions, type ExecResult, runCommand } from '../../../src/core/processes/command.ts';

/** Each command is a boot of its own. Its end unmounts the overlay, which syncs the disk. */
const BOOT = `set -eu
cd "$0"
mkdir -p upper work root
mount -t overlay -o lowerdir=/,upperdir=upper,workdir=work overlay root
mount -t proc proc root/proc
mount -t tmpfs tmpfs root/run
mount --rbind /dev root/dev
cat /proc/sys/kernel/random/uuid > root/run/boot_id
mount --bind root/run/boot_id root/proc/sys/kernel/random/boot_id
chroot root "$@"`;

export function bootAndRun(
  ctx: Context,
  disk: string,
  argv: readonly string[],
  options: ExecOptions = {},
): Promise<ExecResult> {
  const unshare = ['unshare', '--mount', '--net', '--pid', '--kill-child'];
  return runCommand(ctx, [...unshare, 'sh', '-c', BOOT, disk, ...argv], { stdin: '', timeoutMs: 600_000, ...options });
}

/** Makes a repository the only one. Its package `probe` stops in the maintainer script $1 during this boot. */
export const OFFER_PACKAGE = `set -eu
mkdir -p /probe/tree/DEBIAN /probe/tree/opt
cd /probe
echo content > tree/opt/probe
printf '%s\\n' 'Package: probe' 'Version: 1' 'Architecture: all' 'Maintainer: t' 'Description: t' > tree/DEBIAN/control
printf '%s\\n' '#!/bin/sh' '[ ! -e /run/stop ] || { touch /cut-here; sleep 600; }' > "tree/DEBIAN/$1"
chmod 755 "tree/DEBIAN/$1"
dpkg-deb --build tree probe.deb
cp tree/DEBIAN/control Packages
printf '%s\\n' 'Filename: probe.deb' "Size: $(wc -c < probe.deb)" "SHA256: $(sha256sum < probe.deb | cut -c 1-64)" >> Packages
rm -f /etc/apt/sources.list.d/* /usr/sbin/policy-rc.d
echo 'deb [trusted=yes] copy:/probe ./' > /etc/apt/sources.list
echo force-unsafe-io > /etc/dpkg/dpkg.cfg.d/probe
sync -f /
touch /run/stop
shift
exec "$@"`;
