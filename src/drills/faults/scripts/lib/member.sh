# Stops and starts an etcd member through the kubelet.
. lib/stop-program.sh

# The member counts as stopped after a second without processes.
stop_member() {
  [ ! -e "$ETCD_MANIFEST" ] || mv "$ETCD_MANIFEST" "$FAULT_DIR/etcd.yaml"
  quiet=0
  for _ in $(seq $((600 * TIME_FACTOR))); do
    if [ -n "$(pids)" ]; then quiet=0; else quiet=$((quiet + 1)); fi
    [ "$quiet" -lt 10 ] || return 0
    sleep 0.1
  done
  echo "etcd did not stop" >&2
  return 1
}

# Without etcd, the local API server hangs all clients, so the kubelet would not read manifests for 34 to 60 s. Killing
# the API server avoids that: clients notice a refused connection at once.
start_member() {
  if [ ! -e "$FAULT_DIR/etcd.yaml" ] || [ -e "$ETCD_MANIFEST" ]; then return 0; fi
  mv "$FAULT_DIR/etcd.yaml" "$ETCD_MANIFEST"
  signal_program KILL kube-apiserver
}
