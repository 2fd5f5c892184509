#!/bin/sh
# Written by quorate. keepalived runs it with a virtual IP and its new state, which `quorate health` reads.
set -eu
file=$VRRP_STATE_DIR/$1
state=$2

# systemd creates it only at a start, and a reload may bring this script.
mkdir -p "$VRRP_STATE_DIR"
exec 9>> "$VRRP_STATE_DIR/.lock"
flock -w $((5 * TIME_FACTOR)) 9
# keepalived does not wait for this script, so a later run may have finished first. Field 22 is the start time.
started=$(cut -d ' ' -f 22 /proc/$$/stat)
if [ -f "$file" ] && read -r _ other_started other_pid < "$file"; then
  [ "$started" -ge "$other_started" ] || exit 0
  [ "$started" -gt "$other_started" ] || [ $$ -gt "$other_pid" ] || exit 0
fi
echo "$state $started $$" > "$file"
