# Stops the member, as a static pod or a unit, whether it runs or not. Arguments: the files that would start it.
. lib/own-processes.sh
! has_etcd_unit || systemctl disable --now etcd 2>/dev/null
rm -f "$@"
for pid in $(own_pids etcd); do kill "$pid" 2>/dev/null || true; done
