#!/bin/sh
# Checks flannel's tunnels from this machine to other nodes. Arguments: the SHA-256 of the lines `SUBNET MAC ADDRESS` of
# all nodes, sorted; this node's subnet; then what ask-by-arp.pl takes. Prints its answers, and `entries same`, or an
# `entry SUBNET MAC ADDRESS` for each node that the kernel here knows.
set -u
export LC_ALL=C
wanted=$1 subnet=$2
shift 2
device=flannel.1

# Include this node's own line, so that all nodes have the same digest.
entries=$({
  ip -d -o link show dev $device
  ip route show dev $device
  ip neigh show dev $device nud permanent
  exec bridge fdb show dev $device
} 2>/dev/null | awk -v subnet="$subnet" '
  / link\/ether / {
    for (i = 1; i < NF; i++) about[$i] = $(i + 1)
    print subnet, about["link/ether"], about["local"]
  }
  $2 == "via" { subnets[$3] = $1 }
  $2 == "lladdr" { macs[$1] = $3 }
  $2 == "dst" { addresses[$1] = $3 }
  END { for (ip in subnets) print subnets[ip], macs[ip], addresses[macs[ip]] }' | sort)
if [ "$(echo "$entries" | sha256sum)" = "$wanted  -" ]; then
  printf 'entries\tsame\n'
else
  echo "$entries" | awk -v OFS='\t' '{ print "entry", $1, $2, $3 }'
fi
exec perl -e "$ASK_BY_ARP" "$device" "$@"
