#!/bin/sh
# Written by quorate. CNI plugin for pods that start before flanneld has its lease: waits for it, then runs ptp.
set -eu
. lib/lease.sh

tries=0
until [ -s "$FLANNEL_LEASE_PATH" ]; do
  # There is nothing to remove for a pod that never got its address.
  [ "$CNI_COMMAND" = ADD ] || exit 0
  if [ $tries -ge 500 ]; then
    echo '{ "cniVersion": "1.0.0", "code": 11, "msg": "flanneld has not leased a subnet for this node yet" }'
    exit 1
  fi
  sleep 0.2
  tries=$((tries + 1))
done
read_lease
sed "s|\"@MTU@\"|$mtu|; s|@SUBNET@|$subnet|" | with_ipv6 | "${0%/*}/ptp"
