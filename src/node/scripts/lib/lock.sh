# lock take|beat|drop ID [DESCRIPTION [DEAD]]: operators and the renewal of certificates change a machine in turns.
# The file holds the holder's id and its description as JSON, and its age tells the last heartbeat. Prints the
# description and returns 75 when another holder has the lock. DEAD is the id of a holder that is known to be gone.
lock() {
  mkdir -p /run/quorate
  {
    flock -w $((5 * TIME_FACTOR)) 9 || return 1
    holder=$(head -n 1 "$OPERATOR_LOCK_PATH" 2>/dev/null)
    case $1 in
      drop) [ "$holder" != "$2" ] || rm -f "$OPERATOR_LOCK_PATH" ;;
      beat)
        if [ "$holder" = "$2" ]; then touch "$OPERATOR_LOCK_PATH"; elif [ -n "$holder" ]; then return 75; fi
        ;;
      take)
        if [ -n "$holder" ] && [ "$holder" != "$2" ] && [ "$holder" != "${4:-}" ]; then
          age=$(($(date +%s) - $(stat -c %Y "$OPERATOR_LOCK_PATH")))
          if [ "$age" -lt "$LOCK_STALE_SECONDS" ]; then tail -n 1 "$OPERATOR_LOCK_PATH"; return 75; fi
        fi
        printf '%s\n%s\n' "$2" "$3" > "$OPERATOR_LOCK_PATH"
        ;;
    esac
  } 9> /run/quorate/operator.guard
}
