#!/bin/sh
# Labels new nodes with their role, which kubelets may not do themselves. Runs on every server.
set -u
export KUBECONFIG=/etc/rancher/rke2/rke2.yaml PATH="$PATH:/var/lib/rancher/rke2/bin"

# Arguments: the prefix of the nodes' names, then the labels. A node that has the first label is skipped.
label() {
  prefix=$1
  shift
  for node in $(kubectl --request-timeout=20s get nodes -o name -l "!${1%%=*}" | grep -Ex "node/${prefix}[0-9]+"); do
    kubectl --request-timeout=20s label --overwrite "$node" "$@"
  done
}

while :; do
  if systemctl is-active --quiet rke2-server; then
    label cp node-role.kubernetes.io/master=true node-role.kubernetes.io/control-plane=true \
      node-role.kubernetes.io/etcd=true node.kubernetes.io/exclude-from-external-load-balancers=
    label worker node-role.kubernetes.io/worker=true
  fi
  sleep 15
done
