# shellcheck shell=sh
# keep_flannel_address: connections that began at flannel's address survive the removal of its device.
keep_flannel_address() {
  address=$(ip -4 -o address show dev flannel.1 2>/dev/null | awk '{ print $4; exit }')
  [ -z "$address" ] || ip address replace "$address" dev lo label lo:flannel
}

drop_flannel_address() {
  ip address flush dev lo label lo:flannel 2>/dev/null || true
}
