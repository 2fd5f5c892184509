# name: remove-flannel
# Removes flannel's device and rules from a machine whose pods have another network. Argument: `routes` removes only the
# routes, so that no machine sends to one that has lost its device; `all` removes the rest.
set -eu
. lib/flannel-address.sh
# Wait for flanneld to exit, or it would recreate the routes. Ignore the flanneld of local machines on this host.
for _ in $(seq $((120 * TIME_FACTOR))); do
  pgrep --ns 1 --nslist net -x flanneld > /dev/null || break
  sleep 0.5
done
[ -e /sys/class/net/flannel.1 ] || exit 0
ip route flush dev flannel.1
[ "$1" = all ] || exit 0
# The address is lost if the machine has rebooted in the meantime.
keep_flannel_address
ip link delete flannel.1
nft delete table ip quorate_masquerade 2> /dev/null || true
