#!/bin/sh
# Attaches the source filter again whenever a tc filter or qdisc is deleted. Cilium deletes all ingress filters of an
# interface that has lost its addresses or routes, and later restores only its own.
# Argument: the script that attaches the filter. Each run reads it again, so that it has the latest sources.
. lib/inner-interfaces.sh
PATH=$PATH:/usr/sbin:/sbin
filter=$1

tc monitor 2>&1 | {
  # tc does not say when it listens. It does once it has reported a change, such as that of an attach.
  until timeout $((1 * TIME_FACTOR)) head -n 1 >/dev/null; do "$filter" attach; done
  "$filter" attach
  while read -r event; do
    case $event in
      deleted*)
        device=${event#* dev }
        # On all interfaces, because tc prints the former name of a renamed one.
        is_inner "${device%% *}" || "$filter" attach ;;
      # The kernel has dropped events.
      netlink*) "$filter" attach ;;
    esac
  done
}
exit 1
