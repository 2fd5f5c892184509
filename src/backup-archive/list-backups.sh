# name: list-backups
# Prints `BYTES NAME LABEL` for each archive that has a label. Arguments: directory, cluster.
# Before them: `owner JSON`, the cluster that the machine belongs to, and `made ARCHIVE`, its last backup.
[ ! -f "$BACKUP_OWNER_PATH" ] || printf 'owner %s\n' "$(tr -d '\n' < "$BACKUP_OWNER_PATH")"
sed -n 's/.*"archive": *"\([^"]*\)".*/made \1/p' "$BACKUP_STATE_DIR/state.json" 2> /dev/null
# Only a missing directory has no backups. A stale mount or a broken disk may have some.
case $(LC_ALL=C stat -L -- "$1" 2>&1) in *'No such file or directory'*) exit 0 ;; esac
cd -- "$1" && ls > /dev/null || exit 1
for label in "$2"-????????T??????Z-*.json; do
  name=${label%.json}
  for suffix in $ARCHIVE_SUFFIXES; do
    [ -f "$label" ] && [ -f "$name$suffix" ] || continue
    printf '%s %s %s\n' "$(stat -c %s -- "$name$suffix")" "$name" "$(tr -d '\n' < "$label")"
  done
done
