# shellcheck shell=sh
# Which processes are the cluster's. A name proves nothing: workloads and the host's own services use the same names.

# has_etcd_unit [ROOT]: true if etcd.service is quorate's.
has_etcd_unit() {
  grep -qsF "$PREPARE_ETCD_PATH" "${1-}$UNITS_DIR/etcd.service" "${1-}$WRITTEN_DIR$UNITS_DIR/etcd.service"
}

# is_own_process NAME PID [ROOT]: false in another network namespace, and outside a container where a static pod is due.
is_own_process() {
  [ "${3-}/proc/$2/ns/net" -ef "${3-}/proc/1/ns/net" ] || [ ! -e "${3-}/proc/1/ns/net" ] || return 1
  case $1 in etcd | kube-apiserver | kube-controller* | kube-scheduler) ;; *) return 0 ;; esac
  [ "${3-}/proc/$2/root" -ef "${3-}/proc/1/root" ] && [ -d "${3-}/run/systemd/system" ] || return 0
  # First starts and stand-ins.
  ! grep -qs '/quorate-[^/]*\.service$' "${3-}/proc/$2/cgroup" || return 0
  if [ -e "${3-}$CLUSTER_PATH" ]; then has_etcd_unit "${3-}"; else [ ! -e "${3-}$MANIFESTS_DIR/$1.yaml" ]; fi
}

# own_pids NAME: one on each line. The kernel cuts names after 15 characters.
own_pids() {
  named_pids=$(pgrep -x "$(printf %.15s "$1")") || [ $? = 1 ] || return
  for named_pid in $named_pids; do ! is_own_process "$1" "$named_pid" || echo "$named_pid"; done
}
