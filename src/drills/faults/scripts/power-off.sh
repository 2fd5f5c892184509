# name: power-off
# Without a provider a machine cannot be switched on again. So it drops all packets but SSH while it would be off, and
# then restarts without writing anything to disk (halt(8): --force twice, --no-sync).
. lib/device.sh
. lib/operator.sh
. lib/packets.sh

prepare() { ssh_ports >"$FAULT_DIR/ssh-ports"; }

inject() { drop_packets; }

# Tables do not survive a reboot. A container continues for a moment after reboot(2) has returned.
heal() {
  nft list tables | grep -qw "$table" || exit 0
  reboot --force --force --no-sync
  sleep 60
  echo "the machine did not restart" >&2
  exit 1
}

. lib/fault.sh
