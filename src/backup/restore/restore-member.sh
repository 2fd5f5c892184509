#!/bin/sh
# Restores etcd's data from a snapshot. Arguments: the revision stamp, the data directory, then flags of etcdutl. One
# rename puts the data in its place, so a killed run leaves all of it or none.
set -eu
. lib/delete.sh
stamp=$1 data=$2
shift 2
# The snapshot is not encrypted, so it is deleted even after a failure. The next run uploads it again.
trap 'delete_trees "${SNAPSHOT_PATH%/*}" "$data/restoring"' EXIT
trap 'exit 1' HUP INT TERM
# An etcdutl beside the snapshot has the snapshot's version.
PATH=${SNAPSHOT_PATH%/*}:$PATH:$TOOLS_DIR
[ ! -e "$data/member" ] || { echo "$data already contains data" >&2; exit 1; }
delete_trees "$data/restoring"
install -d -m 0700 "$data"
etcdutl snapshot restore "$SNAPSHOT_PATH" --data-dir "$data/restoring" "$@" >&2
printf '%s\n' "$stamp" > "$RESTORED_PATH"
sync -d "$RESTORED_PATH"
: > "$data/${UNPROVED_MARK##*/}"
sync -f "$data"
mv -T "$data/restoring/member" "$data/member"
sync -f "$data"
