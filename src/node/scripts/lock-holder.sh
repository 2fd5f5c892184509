# Prints who holds the operator lock, unless the lock is stale.
beat=$(stat -c %Y "$OPERATOR_LOCK_PATH" 2>/dev/null) || exit 0
[ $(($(date +%s) - beat)) -ge "$LOCK_STALE_SECONDS" ] || tail -n 1 "$OPERATOR_LOCK_PATH" || true
