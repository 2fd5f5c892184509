#!/bin/sh
# Written by quorate. CNI plugin while a node changes its pod network: new pods wait, because the kubelet tries again.
set -eu
# Nothing was made for a pod that had to wait.
[ "$CNI_COMMAND" = ADD ] || exit 0
echo '{ "cniVersion": "1.0.0", "code": 11, "msg": "this node is changing its pod network" }'
exit 1
