# name: restore-node
# Rolls back the files and programs of a kubeadm host. Argument: their tar archive.
set -eu
. lib/stop-program.sh
. lib/unpack.sh
archive=$1
cd /

is_changed() {
  manifest=${MANIFESTS_DIR#/}/$1.yaml
  tar -tf "$archive" "$manifest" > /dev/null 2>&1 && ! tar -xOf "$archive" "$manifest" | cmp -s - "$manifest"
}

trap 'systemctl daemon-reload; systemctl restart kubelet.service' EXIT
systemctl stop kubelet.service
# A new kubelet removes old pods only once its API server responds, but that API server needs their ports.
if is_changed etcd || is_changed kube-apiserver; then stop_program kube-apiserver 55 >/dev/null; fi
if is_changed etcd; then stop_program etcd 55 >/dev/null; fi
unpack_files "$archive"
