# name: prepare-backup-copy
# Prepares a control plane for the copy of a backup. Arguments: directory, archive, its size in bytes.
# Prints `present` if the archive is there already, as in a directory that the control planes share.
set -eu
. lib/backup-space.sh

[ -d "$1" ] || install -d -m 0700 "$1"
if [ -e "$1/$2" ]; then
  echo present
  exit 0
fi
measure_disk "$1"
# The machine's own next backup needs twice the size.
require_room "$1" $(($3 * 3 / 1024))
