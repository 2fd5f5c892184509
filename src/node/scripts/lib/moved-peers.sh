# shellcheck shell=sh
# Marks the routes to old addresses. No routing daemon has this number (/etc/iproute2/rt_protos).
moved_routes=238

end_peer_redirects() {
  nft 'add table ip quorate_moved; delete table ip quorate_moved' && ip route flush table all proto $moved_routes
}

# redirect_peers ADDRESS INTERFACE PORT [OLD NEW]...: sends this machine's connections for each old address to the new.
redirect_peers() {
  here=$1 interface=$2 port=$3 rules=
  shift 3
  while [ $# -gt 0 ]; do
    # The kernel needs a route to the old address before it applies the rule.
    ip route get "$1" >/dev/null 2>&1 || ip route replace "$1/32" dev "$interface" proto $moved_routes || return
    # That route may choose another source address, and etcd compares the source with the peer's certificate.
    rules="$rules
add rule ip quorate_moved output ip daddr $1 tcp dport $port dnat to $2
add rule ip quorate_moved postrouting ct original ip daddr $1 ip daddr $2 tcp dport $port snat to $here"
    shift 2
  done
  nft -f - <<EOT
add table ip quorate_moved
delete table ip quorate_moved
add table ip quorate_moved
add chain ip quorate_moved output { type nat hook output priority -100; }
add chain ip quorate_moved postrouting { type nat hook postrouting priority 100; }
$rules
EOT
}
