#!/bin/sh
# Opens connections to kubelets and pods. Arguments: `pods` to dial from the network of a pod as well, or `machine`;
# then ADDRESS/PORT of pods. Standard input: curl's configuration, with the kubelet URLs. Prints `kubelet URL SECONDS`
# (0: no connection), `from pod|machine` for each place that it dials from, and
# `reached|refused|silent pod|machine ADDRESS/PORT`.
set -u
. lib/pod-networks.sh
export LC_ALL=C
from=$1
shift
# bash can open a connection without sending data.
dial='
place=$0
for target; do
  {
    output=$({ exec 3<>"/dev/tcp/$target"; } 2>&1) && answer=reached || answer=silent
    case $output in *refused*) answer=refused ;; esac
    printf "%s\t%s\t%s\n" "$answer" "$place" "$target"
  } &
done
wait'
# A background job gets no standard input unless it is redirected explicitly.
exec 3<&0
curl -sZK - --noproxy '*' --connect-timeout $((5 * TIME_FACTOR)) --max-time $((10 * TIME_FACTOR)) \
  -w 'kubelet\t%{url_effective}\t%{time_connect}\n' 2>/dev/null <&3 &
printf 'from\tmachine\n'
timeout $((5 * TIME_FACTOR)) bash -c "$dial" machine "$@" &
spaces=
[ "$from" = pods ] && spaces=$(pod_networks)
[ -z "$spaces" ] || printf 'from\tpod\n'
for space in $spaces; do timeout $((5 * TIME_FACTOR)) nsenter "--net=$space" bash -c "$dial" pod "$@" & done
wait
exit 0
