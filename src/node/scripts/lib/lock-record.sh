# shellcheck shell=sh
# Prints the seconds since the last heartbeat of the operator lock, and its holder. A stale lock is printed too.
lock_record() {
  [ -f "$OPERATOR_LOCK_PATH" ] && beat=$(stat -c %Y "$OPERATOR_LOCK_PATH" 2>/dev/null) || return 0
  printf 'lock\t%s\t%s\n' "$(($(date +%s) - beat))" "$(tail -n 1 "$OPERATOR_LOCK_PATH" 2>/dev/null)"
}
