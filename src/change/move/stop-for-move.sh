# name: stop-for-move
# Stops what is bound to a machine's address. Other pods keep running. Arguments: units, then the programs of static
# pods, each list one argument.
set -eu
. lib/stop-program.sh
for unit in $1; do
  # 5: the unit does not exist.
  systemctl stop "$unit" || [ $? = 5 ]
  # Without its address, the unit may have reached its start limit.
  systemctl reset-failed "$unit" 2>/dev/null || true
done
for program in $2; do
  # Only etcd has data. An API server would wait for its clients.
  [ "$program" = etcd ] || signal_program KILL "$program"
  stop_program "$program" 0
  if [ -n "$(own_pids "$program")" ]; then echo "$program is still running" >&2; exit 1; fi
done
