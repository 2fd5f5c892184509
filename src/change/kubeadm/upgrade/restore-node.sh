#!/bin/sh
# Rolls back the files and programs of a kubeadm host. Argument: their tar archive.
set -eu
. lib/unpack.sh
archive=$1
cd /

is_changed() {
  manifest=${MANIFESTS_DIR#/}/$1.yaml
  tar -tf "$archive" "$manifest" > /dev/null 2>&1 && ! tar -xOf "$archive" "$manifest" | cmp -s - "$manifest"
}
# Workload processes may have the same names, but run in another network namespace.
on_host() { "$@" --ns 1 --nslist net > /dev/null; }
stop_program() {
  on_host pkill -TERM -x "$1" || return 0
  for _ in $(seq $((70 * TIME_FACTOR))); do
    on_host pgrep -x "$1" || return 0
    sleep 1
  done
  on_host pkill -KILL -x "$1" || true
}

trap 'systemctl daemon-reload; systemctl restart kubelet.service' EXIT
systemctl stop kubelet.service
# A new kubelet removes old pods only once its API server responds, but that API server needs their ports.
if is_changed etcd || is_changed kube-apiserver; then stop_program kube-apiserver; fi
if is_changed etcd; then stop_program etcd; fi
unpack_files "$archive"
