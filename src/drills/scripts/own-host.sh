#!/bin/sh
# Reports whether this host runs the drill, also in a container. A machine that is a container itself shares
# the boot id of its host, but is hit alone.
[ "$(cat /proc/sys/kernel/random/boot_id)" = "$OPERATOR_BOOT_ID" ] || exit 0
if [ "$(readlink /proc/self/ns/pid)" = "$OPERATOR_PID_NAMESPACE" ] || ! systemd-detect-virt -c -q; then
  echo "this host runs the drill, and would be $FATE"
fi
