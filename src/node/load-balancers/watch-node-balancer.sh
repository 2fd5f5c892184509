#!/bin/sh
# Written by quorate. Kills the node-local HAProxy when it hangs, and systemd starts it again. HAProxy does not feed
# systemd's watchdog. Its socket responds whether or not an API server is up.
misses=0
while sleep $((misses == 0 ? 10 : 2)); do
  echo 'show info' | timeout $((5 * TIME_FACTOR)) socat -t 3600 stdio "UNIX-CONNECT:$NODE_BALANCER_SOCKET" >/dev/null 2>&1
  if [ $? -eq 124 ]; then misses=$((misses + 1)); else misses=0; fi
  [ $misses -ge 3 ] || continue
  echo "$UNIT does not respond: killing it"
  systemctl kill --signal=KILL "$UNIT"
  misses=0
done
