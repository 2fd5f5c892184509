# name: postgres-role
# Prints `primary` or `standby`, and the newest timeline of the PostgreSQL data directory $1.
set -eu
cd "$1"
[ -f global/pg_control ]
# ControlFileData.checkPointCopy.ThisTimeLineID, since PostgreSQL 11.
timeline=$(od -A n -t u4 -j 48 -N 4 global/pg_control | tr -d ' ')
# A promotion writes a history file at once, and a checkpoint only later.
for file in pg_wal/????????.history; do
  name=$(basename "$file" .history)
  case $name in *[!0-9A-F]*) continue ;; esac
  if [ "$((0x$name))" -gt "$timeline" ]; then timeline=$((0x$name)); fi
done
if [ -e standby.signal ]; then echo "standby $timeline"; else echo "primary $timeline"; fi
