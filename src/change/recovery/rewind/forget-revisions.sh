#!/bin/sh
# Lets a node forget the revisions and pods that it has seen. Arguments: the revision stamp, then `restart` or
# `keep` for the kubelet. The kubelet restarts kube-proxy and the pod network's agent, which run in pods.
set -u
install -d -m 0700 /var/lib/quorate
printf '%s\n' "$1" > "$RESTORED_PATH"
pkill -TERM -x kube-proxy
pkill -TERM -x flanneld
pkill -TERM -x cilium-agent
# A new worker has no kubelet yet.
[ "$2" = keep ] || ! systemctl is-active --quiet kubelet || systemctl restart kubelet
