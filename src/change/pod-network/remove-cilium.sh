# name: remove-cilium
# Removes Cilium from a node that gets another pod network. Its agent must have ended.
. lib/delete.sh
. lib/flannel-address.sh
. lib/remove-cilium.sh
remove_cilium || exit 1
drop_flannel_address
# Pods with addresses of flannel ended before the node got Cilium.
delete_trees /run/cni-ipam-state
