# name: unpack-snapshot
# Takes the snapshot out of a backup, if the machine has both the backup and its key. Arguments: the archive, the
# snapshot's SHA-256. A failure leaves no file.
set -eu
umask 077
trap 'rm -f "$SNAPSHOT_PATH"' EXIT
trap 'exit 1' HUP INT TERM
rm -f "$SNAPSHOT_PATH"
[ -f "$BACKUP_KEYS_PATH" ]
# A network file system may never answer.
timeout -s KILL $((10 * TIME_FACTOR)) test -f "$1"
age --decrypt --identity "$BACKUP_KEYS_PATH" < "$1" | tar -xOf - "$SNAPSHOT_ENTRY" > "$SNAPSHOT_PATH"
[ "$(sha256sum < "$SNAPSHOT_PATH")" = "$2  -" ]
trap - EXIT
