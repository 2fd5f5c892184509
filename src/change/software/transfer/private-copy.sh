# name: private-copy
# Copies a secret file between two machines, over TLS. Arguments: an action, the file on this machine, the address of
# this machine, that of the other, and for `fetch` the SHA-256.
set -eu
. lib/peer-tls.sh
umask 077
action=$1 path=$2
read_credentials
socat="socat -u -b 131072 -T $IDLE_TIMEOUT_SECONDS"

case $action in
  # The sender listens: as a client, it would close with unread session tickets, and reset the connection.
  serve)
    listen=OPENSSL-LISTEN:$TRANSFER_PORT,pf=ip4,bind=$3,range=$4/32,reuseaddr,accept-timeout=$IDLE_TIMEOUT_SECONDS
    exec $socat -d -d STDIN "$listen,$tls" < "$path" ;;
  fetch)
    trap 'rm -f "$path"' EXIT
    trap 'exit 1' HUP INT TERM
    rm -f "$path"
    $socat "OPENSSL:$4:$TRANSFER_PORT,pf=ip4,bind=$3,connect-timeout=$CONNECT_SECONDS,$tls" STDOUT > "$path"
    [ "$(sha256sum < "$path")" = "$5  -" ] || { echo "the copy of $path is damaged" >&2; exit 1; }
    trap - EXIT ;;
esac
