#!/bin/sh
# Allows one first start of this machine's etcd member (prepare-etcd.sh). Arguments: the machine's name, etcd's flags.
set -eu
pod=etcd-$1
shift
mkdir -p "$ETCD_DATA_DIR"
# Create a new file: the etcd user owns the directory, and could have planted a symlink.
new=$(mktemp "$FIRST_START_PATH.XXXXXX")
printf '%s\n' "$@" > "$new"
sync "$new"
mv -fT "$new" "$FIRST_START_PATH"
# The kubelet runs an init container once per pod sandbox, so a leftover sandbox has to be stopped.
[ -S "$CONTAINERD_SOCKET" ] || exit 0
for id in $(ctr -n k8s.io containers ls -q "labels.\"io.kubernetes.pod.name\"==$pod"); do
  ctr -n k8s.io tasks kill -s KILL "$id" 2>/dev/null || true
done
