#!/bin/sh
# While no API server runs, stops pods and unmounts their volumes. Arguments: a regular expression for the pods'
# control groups, which may be empty, then the mount points.
set -u
groups=$1
shift

# signal_pods SIGNAL: fails if no process is left. Sandboxes use no volume, and their end can kill a whole pod.
signal_pods() {
  found=
  # shellcheck disable=SC2013 # paths without spaces
  for file in $(grep -lsE "/kubepods.*($groups)" /proc/[0-9]*/cgroup); do
    process=${file%/cgroup}
    [ "$(cat "$process/comm")" != pause ] || continue
    ! kill "-$1" "${process##*/}" || found="$found ${process##*/}"
  done 2>/dev/null
  [ -n "$found" ]
}

# A kubelet that starts without an API knows only static pods, so it does not start these again.
systemctl try-restart kubelet || exit 1

signal=TERM waited=0
while [ -n "$groups" ] && signal_pods $signal; do
  [ $waited -lt $((60 * TIME_FACTOR)) ] || { echo "these processes do not end:$found" >&2; exit 1; }
  [ $waited -lt $((30 * TIME_FACTOR)) ] && signal=0 || signal=KILL
  sleep 1
  waited=$((waited + 1))
done

for target; do
  # A raw device has no file system, and only the kubelet can unmap it.
  [ ! -b "$target" ] || { sync -d "$target"; continue; }
  # First, because a mount leaves the table before it is flushed: after a hang, the next run would not see it.
  sync -f "$target"
  while grep -qF " $target " /proc/1/mounts; do umount "$target" || exit 1; done
done
exit 0
