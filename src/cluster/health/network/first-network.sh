#!/bin/sh
# Prints the name and file of the CNI network that containerd uses, unless quorate's plugins are chained to it. A second
# line has `chained` if its pods get them all the same, `unchained` if they do not, or `unused` without a pod.
set -eu
export LC_ALL=C
. lib/attached-pods.sh

first=
for file in "$CNI_DIR"/*; do
  case $file in *.conf | *.conflist | *.json) [ -d "$file" ] || first=${first:-$file} ;; esac
done
[ -n "$first" ] || exit 0
name=$(jq -r .name "$first")
# libcni reads a network's directory only for a list.
case "$first $CHAINED_NETWORKS " in *.conflist*" $name "*) exit 0 ;; esac
echo "$name $first"

has_effect() {
  if [ -n "$TCP_RETRIES" ]; then
    in_attached_pod "$1" cat /proc/sys/net/ipv4/tcp_retries2 && [ "$output" = "$TCP_RETRIES" ]
  elif lacks_retry_rules "$1"; then
    return 1
  fi
}

pods=$(attached_pods)
state=unused
while read -r netns network _; do
  [ "$network" = "$name" ] || continue
  if has_effect "$netns"; then state=chained && break; fi
  state=unchained
done <<EOT
$pods
EOT
echo $state
