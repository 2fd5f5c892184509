#!/bin/sh
# name: pod-retry
# Written by quorate. Lists the running pods that lack the retry rules. With `load`, it loads the rules into them.
set -eu
. lib/attached-pods.sh

pods=$(attached_pods)
status=0
while read -r netns _ pod; do
  if [ -z "$netns" ] || ! lacks_retry_rules "$netns"; then continue; fi
  if [ "${1:-}" = load ]; then
    CNI_COMMAND=ADD CNI_NETNS=$netns CNI_ARGS=$pod "$PLUGIN_PATH" < /dev/null
    if lacks_retry_rules "$netns"; then status=1; else echo "$pod has the retry rules"; fi
  else
    echo "$pod"
  fi
done <<EOT
$pods
EOT
exit $status
