#!/bin/sh
# Stops a control plane before a restore. Arguments: `yes` when the machine runs etcd, and the machine's name. Prints
# `revision N` of the data that it found (`unreadable` when it cannot tell), and `restored N` of an earlier restore. A
# restored copy that nothing has written to is removed, all other data is moved aside. The result is stored before
# anything moves, because a run may be killed here.
set -u
. lib/delete.sh
. lib/etcd-sandbox.sh
. lib/stand-ins.sh

end_stand_ins >/dev/null 2>&1
systemctl stop kubelet 2>/dev/null
systemctl disable --now etcd 2>/dev/null
for pod in etcd kube-apiserver kube-controller-manager kube-scheduler; do
  rm -f "/etc/kubernetes/manifests/$pod.yaml"
done
programs='kube-apiserver kube-controller kube-scheduler etcd'
for program in $programs; do pkill -TERM -x "$program" 2>/dev/null; done
waited=0
while [ $waited -lt $((30 * TIME_FACTOR)) ]; do
  left=
  for program in $programs; do pgrep -x "$program" >/dev/null && left="$left $program"; done
  [ -n "$left" ] || break
  # The API server serves for some seconds after SIGTERM, but nothing needs it here.
  [ $waited -lt 4 ] || for program in $left; do pkill -KILL -x "$program" 2>/dev/null; done
  sleep 0.5
  waited=$((waited + 1))
done
[ -z "$left" ] || { echo "still running:$left" >&2; exit 1; }
# The restored files belong to root until etcd's init container has run.
stop_etcd_sandbox "$2"
delete_trees "$ROTATION_DIR" || exit 1

# read_revision: from JSON.
read_revision() { sed -n 's/.*"revision":\([0-9]*\).*/\1/p'; }
stamp=$(read_revision 2>/dev/null < "$RESTORED_PATH")
[ -z "$stamp" ] || echo "restored $stamp"
[ "$1" = yes ] && [ -d /var/lib/etcd/member ] || exit 0
found=$(etcdutl snapshot status /var/lib/etcd/member/snap/db -w json 2>/dev/null | read_revision)
# A restored copy that etcd has run on since is worth keeping.
if [ -e "$UNPROVED_MARK" ] && [ -n "$found" ] && [ "$found" -le "${stamp:-0}" ]; then
  delete_trees /var/lib/etcd/member
  exit
fi
if [ -n "$found" ]; then
  echo "revision $found"
  if [ "$found" -gt "${stamp:-0}" ]; then
    install -d -m 0700 /var/lib/quorate
    printf '{"revision":%s}\n' "$found" > "$RESTORED_PATH"
    sync "$RESTORED_PATH"
  fi
else
  echo unreadable
fi
aside=$FORMER_DATA_PREFIX$(date +%s)
while [ -e "$aside" ]; do aside=$aside-1; done
install -d -m 0700 "$aside" && mv -T /var/lib/etcd/member "$aside/member" || exit 1
rm -f "$UNPROVED_MARK"
