# name: release-mounts
# Unmounts volumes whose pods have stopped, and fails while another mount namespace still has one of their file systems.
# Arguments: the mount points.

# file_systems TABLE...: prints `DEVICE TYPE SOURCE MOUNTPOINT`. The kernel reuses the numbers of virtual devices.
file_systems() { sed -E 's/^[^ ]+ [^ ]+ ([^ ]+) [^ ]+ ([^ ]+) .* - ([^ ]+ [^ ]*) .*/\1 \3 \2/' "$@" 2>/dev/null; }
mounted_at() { file_systems /proc/1/mountinfo | while read -r device type source at; do [ "$at" != "$1" ] || printf '%s\n' "$device $type $source"; done; }

mkdir -p "${UNRELEASED_PATH%/*}"
touch "$UNRELEASED_PATH" || exit 1
for escaped; do
  target=$(printf %b "$escaped")
  # A raw device has no file system, and only the kubelet can unmap it.
  [ ! -b "$target" ] || { sync -d "$target"; continue; }
  # A later run does not find the mount in the table, but has to check it too.
  mounted_at "$escaped" >> "$UNRELEASED_PATH" || exit 1
  # First, because a mount leaves the table before it is flushed.
  sync -f "$target"
  while [ -n "$(mounted_at "$escaped")" ]; do umount "$target" || exit 1; done
  # This ends the copies of the mount in other namespaces, as in pods with a hostPath of /var/lib.
  if [ -d "$target" ]; then rmdir "$target" 2>/dev/null; else rm -f "$target"; fi
done

sort -u "$UNRELEASED_PATH" | while read -r device type source; do
  # The host still uses it, as the disk of a local volume or for a pod that keeps running.
  ! grep -qE "^[^ ]+ [^ ]+ $device " /proc/1/mountinfo || continue
  # shellcheck disable=SC2013 # paths without spaces
  for table in $(grep -lsE "^[^ ]+ [^ ]+ $device " /proc/[0-9]*/mountinfo); do
    file_systems "$table" | grep -qF "$device $type $source " || continue
    process=${table%/*}
    echo "$source is still mounted for process ${process##*/} ($(cat "$process/comm"))" >&2
    exit 1
  done
done || exit 1
rm -f "$UNRELEASED_PATH"
