#!/bin/sh
# Arguments: names of servers as one argument, then commands of HAProxy's runtime API with % in place of a name.
servers=$1
shift
status=0
for socket in $SOCKETS; do
  [ -S "$socket" ] || continue
  for server in $servers; do
    for command in "$@"; do
      answer=$(echo "$command" | sed "s/%/kube-apiserver\/$server/" | socat -t 2 stdio "$socket") || status=1
      case $answer in *[!\ ]*) echo "$answer" >&2 ;; esac
    done
  done
done
exit $status
