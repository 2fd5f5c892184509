# stop_etcd_sandbox MACHINE: the kubelet runs an init container once per pod sandbox. Stopping the sandbox makes
# prepare-etcd.sh run before etcd's next start, also if the manifest has not changed.
stop_etcd_sandbox() {
  [ -S "$CONTAINERD_SOCKET" ] || return 0
  for id in $(ctr -n k8s.io containers ls -q "labels.\"io.kubernetes.pod.name\"==etcd-$1"); do
    ctr -n k8s.io tasks kill -s KILL "$id" 2>/dev/null || true
  done
}
