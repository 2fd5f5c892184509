#!/bin/sh
# Prints the kubelet's records of CSI volumes, the mount points, and what an unfinished restore has noted. Argument:
# the kubelet's root directory. It touches no mount, so a dead volume cannot block it.
set -eu
[ ! -e "$MOVED_VOLUMES_PATH" ] || printf 'noted\t%s\n' "$(cat "$MOVED_VOLUMES_PATH")"
[ -d "$1" ] || exit 0
cd "$1"
plugin=plugins/kubernetes.io/csi
for file in pods/*/volumes/kubernetes.io~csi/*/vol_data.json "$plugin"/*/*/vol_data.json \
  "$plugin"/volumeDevices/*/data/vol_data.json; do
  [ -e "$file" ] || continue
  record=$(cat "$file") || [ ! -e "$file" ]
  printf 'record\t%s\t%s\n' "$record" "${file%/*}"
done
while read -r _ target _; do
  case $target in */kubernetes.io?csi/* | */volume-subpaths/*) printf 'mount\t%s\n' "$target" ;; esac
done < /proc/1/mounts
