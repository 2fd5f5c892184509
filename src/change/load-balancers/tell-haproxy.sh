# name: tell-haproxy
# Arguments: sockets, names of servers, then commands of HAProxy's runtime API with % in place of a name.
sockets=$1 servers=$2
shift 2
status=0
for socket in $sockets; do
  [ -S "$socket" ] || continue
  for server in $servers; do
    for command in "$@"; do
      answer=$(echo "$command" | sed "s/%/kube-apiserver\/$server/" | socat -t 2 stdio "$socket") || status=1
      case $answer in *[!\ ]*) echo "$answer" >&2 ;; esac
    done
  done
done
exit $status
