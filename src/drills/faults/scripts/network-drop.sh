# name: network-drop
. lib/device.sh
. lib/operator.sh
. lib/packets.sh

prepare() { ssh_ports >"$FAULT_DIR/ssh-ports"; }

inject() { drop_packets; }

heal() {
  for family in netdev inet; do
    if nft list table $family "$table" >/dev/null 2>&1; then nft delete table $family "$table"; fi
  done
}

. lib/fault.sh
