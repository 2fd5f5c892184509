#!/bin/sh
set -eu
mount --make-rshared /
if [ ! -e /sys/fs/cgroup/cgroup.controllers ]; then
  for controller in /sys/fs/cgroup/*/; do
    if mountpoint -q "$controller"; then mount -o remount,rw,bind "$controller"; fi
  done
fi
ip link set lo up
ip address replace "$ADDRESS/$PREFIX_LENGTH" broadcast + dev host0
ip link set host0 up
ip route replace default via "$GATEWAY"
