#!/bin/sh
# Written by quorate. Writes containerd's CNI configuration from flannel's lease.
set -eu
. lib/lease.sh

if [ -e "$FLANNEL_LEASE_PATH" ]; then
  read_lease
  plugin=ptp
elif [ -e "$CONFLIST_PATH" ]; then
  # It outlives a reboot: the subnet is the node's podCIDR, which never changes.
  exit 0
else
  # The kubelet looks for a configuration every 5 s only, so one that makes pods wait gets the node Ready sooner.
  plugin=await-flannel mtu='"@MTU@"' subnet=@SUBNET@
fi

mkdir -p "$(dirname "$CONFLIST_PATH")"
# containerd reads every file that ends in .conflist.
new=$CONFLIST_PATH.new
# ptp gives each pod its own veth, without a bridge. host-local's leases in /run do not outlive a power failure.
with_ipv6 > "$new" <<EOT
{
  "cniVersion": "1.0.0",
  "name": "flannel",
  "plugins": [
    {
      "type": "$plugin",
      "mtu": $mtu,
      "ipMasq": false,
      "ipam": {
        "type": "host-local",
        "dataDir": "/run/cni-ipam-state",
        "ranges": [[{ "subnet": "$subnet" }]],
        "routes": [{ "dst": "0.0.0.0/0" }]
      }
    },
    {
      "type": "portmap",
      "backend": "nftables",
      "snat": true,
      "capabilities": { "portMappings": true }
    }
  ]
}
EOT
# Only containerd reads it, as root.
chmod 0600 "$new"
# `quorate plan` compares the file with this copy.
{ mkdir -p "$WRITTEN_DIR${CONFLIST_PATH%/*}" && cp "$new" "$WRITTEN_DIR$CONFLIST_PATH"; } || true
if cmp -s "$new" "$CONFLIST_PATH"; then
  rm -f "$new"
  chmod 0600 "$CONFLIST_PATH"
  exit 0
fi
sync -d "$new"
mv -f "$new" "$CONFLIST_PATH"
[ "$plugin" = await-flannel ] || echo "pods of this node get addresses from $subnet, MTU $mtu"
