# name: fence-control-plane
# Stops a control plane before a restore. Arguments: `yes` when the machine runs etcd, and the machine's name. Prints
# `revision N` of the data that it found (`unreadable` when it cannot tell), and `restored N` of an earlier restore. A
# restored copy that nothing has written to is removed, all other data is moved aside. The result is stored before
# anything moves, because a run may be killed here.
. lib/delete.sh
. lib/etcd-sandbox.sh
. lib/set-data-aside.sh
. lib/stand-ins.sh
. lib/stop-program.sh

end_stand_ins >/dev/null 2>&1
systemctl stop kubelet 2>/dev/null
! has_etcd_unit || systemctl disable --now etcd 2>/dev/null
for pod in etcd kube-apiserver kube-controller-manager kube-scheduler; do
  rm -f "/etc/kubernetes/manifests/$pod.yaml"
done
programs='kube-apiserver kube-controller kube-scheduler etcd'
for program in $programs; do signal_program TERM "$program"; done
waited=0
while [ $waited -lt $((30 * TIME_FACTOR)) ]; do
  left=
  for program in $programs; do pids=$(own_pids "$program") && [ -z "$pids" ] || left="$left $program"; done
  [ -n "$left" ] || break
  # The API server serves for some seconds after SIGTERM, but nothing needs it here.
  [ $waited -lt 4 ] || for program in $left; do signal_program KILL "$program"; done
  sleep 0.5
  waited=$((waited + 1))
done
[ -z "$left" ] || { echo "still running:$left" >&2; exit 1; }
# The restored files belong to root until etcd's init container has run.
stop_etcd_sandbox "$2"
delete_trees "$ROTATION_DIR" || exit 1

print_restored_revision
[ "$1" != yes ] || set_data_aside "$ETCD_DATA_DIR"
