#!/bin/sh
# Puts a tc filter in front of Cilium on every interface that leads out of the cluster. The filter drops packets for
# pods and ClusterIPs unless networking.allowedSources or the cluster has their source.
# Argument: attach, detach, or missing, which prints the interfaces that lack the filter.
. lib/inner-interfaces.sh
PATH=$PATH:/usr/sbin:/sbin
# Until its agent has the new settings, Cilium's filter has the same priority, and handle 1.
FILTER='ingress pref 1 protocol all handle 2 bpf'

status=0
for path in /sys/class/net/*; do
  device=${path##*/}
  if [ ! -d "$path" ] || is_inner "$device"; then continue; fi
  # shellcheck disable=SC2086 # several words
  case $1 in
    attach)
      { tc qdisc replace dev "$device" clsact && tc filter replace dev "$device" $FILTER direct-action bytecode "$PROGRAM"; } ||
        [ ! -d "$path" ] || status=1 ;;
    detach) tc filter delete dev "$device" $FILTER 2>/dev/null ;;
    missing) case $(tc filter show dev "$device" ingress) in *"'$PROGRAM'"*) ;; *) echo "$device" ;; esac ;;
  esac
done
exit $status
