#!/bin/sh
# Moves containerd's databases, images and snapshots aside, and prints where to. The machine must reboot next: its
# containers keep running, and a new containerd would start a second copy of each, on the same volumes.
set -eu
. lib/containerd-root.sh
root=$(containerd_root)
[ -d "$root/io.containerd.content.v1.content" ] || [ -d "$root/io.containerd.metadata.v1.bolt" ] || exit 0
systemctl stop kubelet.service containerd.service
# Inside, because the directory may be a mount point.
aside=$root/before-reset-$(date -u +%Y%m%dT%H%M%SZ)
mkdir "$aside"
mv "$root"/io.containerd.* "$aside"
sync -f "$root"
echo "$aside"
