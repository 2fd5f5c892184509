# name: operator-lock
. lib/lock.sh

# A new description replaces only the run's own.
if [ "$1" = describe ]; then
  [ "$(head -n 1 "$OPERATOR_LOCK_PATH" 2>/dev/null)" = "$2" ] || exit 0
  shift
  set -- take "$@"
fi
# A heartbeat with a description takes the lock again after a reboot has cleared it.
[ "$1" != beat ] || [ $# -lt 3 ] || [ -e "$OPERATOR_LOCK_PATH" ] || { shift; set -- take "$@"; }
lock "$@"
