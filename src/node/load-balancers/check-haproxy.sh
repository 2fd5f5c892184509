#!/bin/sh
# Written by quorate. keepalived asks once a second whether the local HAProxy works. One that is cut off does not: no
# API server is up for it, and one on another machine is silent. Starting programs is its main cost, so it starts one.
set -f
stats=$(exec socat -t 0.8 -T 0.8 stdio "UNIX-CONNECT:$HAPROXY_STATS_SOCKET" 2>/dev/null <<EOT
show stat
EOT
)
case $stats in '# pxname,'*) ;; *) exit 1 ;; esac

status=0
IFS='
'
for line in $stats; do
  case $line in
    *,FRONTEND,* | *,BACKEND,*) ;;
    kube-apiserver,*,UP[,\ ]*) exit 0 ;;
    "kube-apiserver,$MACHINE,"*) ;;
    kube-apiserver,*,*L4TOUT* | kube-apiserver,*,*route* | kube-apiserver,*,*unreachable*) status=1 ;;
  esac
done
exit $status
