# shellcheck shell=sh
# Prints who holds the operator lock, unless the lock is stale.
lock_holder() {
  beat=$(stat -c %Y "$OPERATOR_LOCK_PATH" 2>/dev/null) || return 0
  [ $(($(date +%s) - beat)) -ge "$LOCK_STALE_SECONDS" ] || tail -n 1 "$OPERATOR_LOCK_PATH" || true
}
