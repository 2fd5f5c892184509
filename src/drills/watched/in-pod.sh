# name: in-pod
# Runs a command in the network of the pod that has an address. Arguments: the address, then the command.
# The command gets the address as its last argument only if that pod was found.
. lib/pod-networks.sh
address=$1
shift
find_pod_networks
for network in $networks; do
  [ -z "$(ip -n "${network##*/}" -o address show to "$address" 2>/dev/null)" ] || exec nsenter --net="$network" "$@" "$address"
done
exec "$@"
