# name: revocation-marks
# Creates the marks that are given as arguments, and prints all marks. A mark is an empty file, so none can be damaged.
set -eu
. lib/sync.sh
if [ $# -gt 0 ]; then
  mkdir -p "$REVOCATIONS_DIR"
  for mark; do : >> "$REVOCATIONS_DIR/$mark"; done
  sync_directories "$REVOCATIONS_DIR" "${REVOCATIONS_DIR%/*}"
fi
[ ! -d "$REVOCATIONS_DIR" ] || ls "$REVOCATIONS_DIR"
