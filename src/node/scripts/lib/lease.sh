# shellcheck disable=SC2034 # used by scripts that source it
# read_lease: sets mtu, subnet and subnet6 from flannel's lease.
read_lease() {
  lease=$(sed -n 's/^FLANNEL_SUBNET=//p' "$FLANNEL_LEASE_PATH")
  mtu=$(sed -n 's/^FLANNEL_MTU=//p' "$FLANNEL_LEASE_PATH")
  case $lease in
    *.*.*.*/*) ;;
    *) echo "no subnet in $FLANNEL_LEASE_PATH" >&2; exit 1 ;;
  esac
  case $mtu in
    ''|*[!0-9]*) echo "no MTU in $FLANNEL_LEASE_PATH" >&2; exit 1 ;;
  esac
  # flannel names the first address, host-local wants the network: 10.42.1.1/24 is 10.42.1.0/24.
  address=${lease%/*}
  subnet=${address%.*}.$((${address##*.} - 1))/${lease#*/}
  subnet6=$(sed -n 's|^FLANNEL_IPV6_SUBNET=\(.*\)1/|\10/|p' "$FLANNEL_LEASE_PATH")
  # flannel's MTU allows for an IPv4 header around each packet, and IPv6's is 20 bytes longer.
  [ -z "$subnet6" ] || mtu=$((mtu - 20))
}

# with_ipv6: copies a CNI configuration, and adds the range and the route of a dual-stack lease.
with_ipv6() {
  [ -n "${subnet6-}" ] || { cat; return; }
  sed "s|\"$subnet\"|& }], [{ \"subnet\": \"$subnet6\"|; s|\"0.0.0.0/0\"|& }, { \"dst\": \"::/0\"|"
}
