#!/bin/sh
# Opens connections to pods, and waits without a limit. Arguments: `pods` to dial from the network of a pod as well, or
# `machine`; then ADDRESS/PORT of pods. Prints `from pod|machine` for each place that it dials from, and for each
# connection `reached pod|machine ADDRESS/PORT` or the error of bash, which begins with the place.
set -u
. lib/pod-networks.sh
export LC_ALL=C
from=$1
shift
# bash can open a connection without sending data.
try='printf "reached\t%s\t%s\n" "$0" "$1" 2>&1 3<>"/dev/tcp/$1"'
dial="while [ \$# -gt 1 ]; do $try & shift; done; [ \$# = 0 ] || $try; wait"
if [ "$from" = pods ] && find_pod_networks; then
  printf 'from\tpod\n'
  for space in $spaces; do nsenter "--net=$space" bash -c "$dial" pod "$@" & done
fi
printf 'from\tmachine\n'
bash -c "$dial" machine "$@"
wait
