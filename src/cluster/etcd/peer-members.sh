# name: peer-members
# Prints the member list from the peer port of the machine's etcd. Argument: its URL on a machine that quorate built.
. lib/layout.sh
url=$1 pki=/etc/kubernetes/pki/etcd
if ! is_built_by_quorate; then
  discover_layout
  url=$(layout_flag etcd initial-advertise-peer-urls)
fi
# etcd offers HTTP/2 on this port, and then closes the connection.
exec curl --http1.1 --silent --fail --noproxy '*' --max-time $((3 * TIME_FACTOR)) --cacert "$(layout_value peer.ca $pki/ca.crt)" \
  --cert "$(layout_value peer.certificate $pki/peer.crt)" --key "$(layout_value peer.key $pki/peer.key)" "${url%%,*}/members"
