# name: vip-conflict
# Two machines hold the virtual IP, as after a split of the network that VRRP uses. The new one announces itself to its
# neighbours.
. lib/device.sh

inject() {
  device=$(device_of "$ADDRESS")
  ip addr add "$VIRTUAL_IP/32" dev "$device"
  note_boot "$FAULT_DIR/injected"
  # A request for a neighbour's address from the virtual IP tells that neighbour where the virtual IP is.
  ip neigh flush dev "$device"
  gateways=$(ip -4 route show dev "$device" proto kernel | awk '{ sub(/[0-9]+\/.*/, "1", $1); print $1 }')
  for peer in $ADDRESSES $gateways; do
    ping -n -c 1 -W 1 -I "$VIRTUAL_IP" "$peer" >/dev/null 2>&1 &
  done
  wait
}

# Only once, and not after a reboot: later, the machine may rightly hold the address. keepalived has to be restarted
# because it does not know what happened to it.
heal() {
  is_same_boot "$FAULT_DIR/injected" || exit 0
  ip addr del "$VIRTUAL_IP/32" dev "$(device_of "$ADDRESS")" 2>/dev/null || true
  rm "$FAULT_DIR/injected"
  systemctl restart keepalived
}

. lib/fault.sh
