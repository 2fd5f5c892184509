# name: list-mounts
# Prints the mounts of volumes, the kubelet's records of CSI volumes, what an unfinished run has noted, whether pods may
# run, and the containers of CSI plugins. Argument: the kubelet's root directory. It touches no mount, so a dead volume
# cannot block it.
set -eu
[ ! -e "$MOVED_VOLUMES_PATH" ] || printf 'noted\t%s\n' "$(cat "$MOVED_VOLUMES_PATH")"
[ -d "$1/pods" ] || exit 0
cd "$1"
plugin=plugins/kubernetes.io/csi
for file in pods/*/volumes/kubernetes.io~csi/*/vol_data.json "$plugin"/*/*/vol_data.json \
  "$plugin"/volumeDevices/*/data/vol_data.json; do
  [ -e "$file" ] || continue
  record=$(cat "$file") || [ ! -e "$file" ]
  printf 'record\t%s\t%s\n' "$record" "${file%/*}"
done
root=$(pwd -P)
while read -r _ _ device _ target _; do
  case $target in "$root"/pods/*/volume* | "$root"/plugins/kubernetes.io*) printf 'mount\t%s\t%s\n' "$target" "$device" ;; esac
done < /proc/1/mountinfo

# Every runtime names a container's cgroup after its ID.
! grep -qsE '[0-9a-f]{64}' /proc/[0-9]*/cgroup || echo containers
# shellcheck disable=SC2013 # paths without spaces
for file in $(grep -lsF '/plugins_registry ' /proc/[0-9]*/mountinfo); do
  printf 'plugin\t%s\n' "$(grep -soE '[0-9a-f]{64}' "${file%/*}/cgroup" | tail -n 1)"
done
