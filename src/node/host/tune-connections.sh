#!/bin/sh
# Written by quorate. Sets the TCP retries that suit the running kernel, and raises a low conntrack limit. The file in
# its argument gets the former limit, for `quorate down`.
set -eu
. lib/kernel.sh

settings=$TCP_WITHOUT_CAP
[ ! -e "$PROC_SYS/net/ipv4/tcp_rto_max_ms" ] || settings=$TCP_WITH_CAP
for setting in $settings; do write_setting "$setting"; done

# In a container, the limit belongs to the host.
[ -w "$PROC_SYS/net/netfilter/nf_conntrack_max" ] || exit 0
per_core=$CONNTRACK_PER_CORE
entries=$(($(getconf _NPROCESSORS_ONLN) * per_core))
[ "$entries" -ge "$CONNTRACK_MIN" ] || entries=$CONNTRACK_MIN
save_settings "$1" net.netfilter.nf_conntrack_buckets net.netfilter.nf_conntrack_max
# The kernel also drops connections if its hash chains grow too long.
raise_settings "net.netfilter.nf_conntrack_buckets=$((entries / 4))" "net.netfilter.nf_conntrack_max=$entries"
