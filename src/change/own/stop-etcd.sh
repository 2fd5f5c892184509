# Stops etcd, as a static pod or a unit, whether it runs or not. Arguments: the files that would start it.
systemctl disable --now etcd 2>/dev/null
rm -f "$@"
pkill -x etcd || true
