# The rule of retention, for the timer and for `quorate backup prune`. It also runs on the operator's host.

# removable CLUSTER_ID CUTOFF [KEEP]: reads "TIME CLUSTER_ID good|bad NAME" lines, and prints "TIME NAME" for the
# backups that may go, the oldest first: those from before CUTOFF, and all but the newest KEEP. Other clusters' backups
# stay, and so do the newest good one and that of an unfinished restore. Without a good one, all stay.
removable() (
  own=$(grep "^[0-9]* $1 " | sort -k 1,1nr -k 4)
  last_good=$(printf '%s\n' "$own" | sed -n 's/.* good //p' | head -n 1)
  [ -n "$last_good" ] || exit 0
  position=0
  printf '%s\n' "$own" | while read -r time _ _ item; do
    position=$((position + 1))
    [ "$item" != "$last_good" ] || continue
    ! grep -qsF "\"$item\"" "$REWIND_MARK_PATH" || continue
    if [ "$time" -lt "$2" ] || [ "$position" -gt "${3:-$position}" ]; then echo "$time $item"; fi
  done | sort -n
)
