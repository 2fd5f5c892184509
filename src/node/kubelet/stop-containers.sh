#!/bin/sh
# Written by quorate. At a shutdown, ends the containers that the kubelet has left running, and their shims. systemd
# would wait 90 s for each process that ignores SIGTERM.

# Sets $pods to the processes of pods. Without `all`, it leaves out sandboxes: their end can kill a whole pod.
find_pods() {
  pods=
  # shellcheck disable=SC2013 # paths without spaces
  for file in $(grep -ls '^[^:]*:[^:]*:/kubepods' /proc/[0-9]*/cgroup); do
    process=${file%/cgroup}
    read -r program < "$process/comm" || continue
    [ "$program" = pause ] && [ $# = 0 ] || pods="$pods ${process##*/}"
  done 2>/dev/null
}

# A restart of this unit must not end containers.
[ "$(systemctl is-system-running)" = stopping ] || exit 0

find_pods
# shellcheck disable=SC2086 # a list
[ -z "$pods" ] || kill -TERM $pods 2>/dev/null
waited=0
while [ -n "$pods" ] && [ $waited -lt "$GRACE_SECONDS" ]; do
  sleep 1
  waited=$((waited + 1))
  find_pods
done
[ -z "$pods" ] || echo "killing processes of pods that still run after $waited s:$pods"
find_pods all
# shellcheck disable=SC2086 # a list
[ -z "$pods" ] || kill -KILL $pods 2>/dev/null
# Shims ignore SIGTERM. Those of Docker and of nested machines are in other namespaces.
pkill -KILL --ns 1 --nslist pid -f '^[^ ]*containerd-shim[^ ]* -namespace k8s.io '
exit 0
