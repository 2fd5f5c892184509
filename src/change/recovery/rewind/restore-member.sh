# name: restore-member
# Restores etcd's data from a snapshot. Arguments: the revision stamp, the data directory, then flags of etcdutl. One
# rename puts the data in its place, so a killed run leaves all of it or none. With $DATABASE, the file of a stopped
# member is the snapshot, and the present data moves aside at the last moment.
set -eu
. lib/delete.sh
stamp=$1 data=$2 database=${DATABASE-}
shift 2
# The snapshot is not encrypted, so it is deleted even after a failure. The next run uploads it again.
trap 'delete_trees "${SNAPSHOT_PATH%/*}" "$data/restoring"' EXIT
trap 'exit 1' HUP INT TERM
# An etcdutl beside the snapshot has the snapshot's version.
PATH=${SNAPSHOT_PATH%/*}:$TOOLS_DIR:$PATH
[ -n "$database" ] || [ ! -e "$data/member" ] || { echo "$data already contains data" >&2; exit 1; }
delete_trees "$data/restoring"
install -d -m 0700 "$data"
# Only a snapshot ends with a hash.
etcdutl snapshot restore "${database:-$SNAPSHOT_PATH}" --data-dir "$data/restoring" ${database:+--skip-hash-check} "$@" >&2
printf '%s\n' "$stamp" > "$RESTORED_PATH"
sync -d "$RESTORED_PATH"
if [ -z "$database" ]; then
  : > "$data/${UNPROVED_MARK##*/}"
  sync -f "$data"
else
  chown -R --reference="$data" -- "$data/restoring/member"
  aside=$(mktemp -d "$data/${FORMER_DATA_PREFIX##*/}$(date +%s)-XXXXXX")
  sync -f "$data"
  # Between the two renames, the new data must stay: read-database.sh puts it in its place.
  trap '' HUP INT TERM
  trap 'delete_trees "${SNAPSHOT_PATH%/*}"; rmdir "$data/restoring"' EXIT
  mv -T "$data/member" "$aside/member"
fi
mv -T "$data/restoring/member" "$data/member"
sync -f "$data"
