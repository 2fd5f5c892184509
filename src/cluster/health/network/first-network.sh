# name: first-network
# Prints the name and file of the CNI network that containerd uses, unless quorate's plugin is chained to it. A second
# line has `chained` if its pods have the retry rules, `unchained` if they do not, or `unused` without a pod.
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

pods=$(attached_pods)
state=unused
while read -r netns network _; do
  [ "$network" = "$name" ] || continue
  if ! lacks_retry_rules "$netns"; then state=chained && break; fi
  state=unchained
done <<EOT
$pods
EOT
echo $state
