# name: stop-etcd
# Stops the member, as a static pod or a unit, whether it runs or not. Arguments: the files that would start it.
. lib/stop-program.sh
! has_etcd_unit || systemctl disable --now etcd 2>/dev/null
rm -f "$@"
signal_program TERM etcd
