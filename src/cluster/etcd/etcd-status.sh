# name: etcd-status
# Prints the status of each etcd member at these URLs. etcdctl would ask them in turn, and wait 5 s for each machine
# that is off. The kernel of a running machine answers at once, however busy it is: within 1.5 s even if the first
# SYN is lost (RFC 6298).
. lib/layout.sh
urls=$(for url; do
  place=${url#*://}
  host=${place%:*}
  host=${host#\[}
  timeout "$CONNECT_SECONDS" bash -c 'printf %s, "$2" < "/dev/tcp/$0/$1"' "${host%]}" "${place##*:}" "$url" 2>/dev/null &
done; wait)
[ -z "$urls" ] || run_etcdctl --endpoints="${urls%,}" endpoint status -w json
