#!/bin/sh
# Restores etcd's data from a snapshot. Arguments: the revision stamp, then flags of etcdutl. One rename puts the data
# in its place, so a killed run leaves all of it or none.
set -eu
. lib/delete.sh
# The snapshot is not encrypted, so it is deleted even after a failure. The next run uploads it again.
trap 'delete_trees "${SNAPSHOT_PATH%/*}" /var/lib/etcd/restoring' EXIT
trap 'exit 1' HUP INT TERM
stamp=$1
shift
[ ! -e /var/lib/etcd/member ] || { echo '/var/lib/etcd already contains data' >&2; exit 1; }
delete_trees /var/lib/etcd/restoring
install -d -m 0700 /var/lib/etcd
etcdutl snapshot restore "$SNAPSHOT_PATH" --data-dir /var/lib/etcd/restoring "$@" >&2
printf '%s\n' "$stamp" > "$RESTORED_PATH"
sync "$RESTORED_PATH"
: > "$UNPROVED_MARK"
sync "$UNPROVED_MARK"
mv -T /var/lib/etcd/restoring/member /var/lib/etcd/member
