#!/bin/sh
# Pings each address for about a second, all at once.
for address; do
  LC_ALL=C ping -n -c "$PINGS" -i 0.02 -s 1000 -W 1 "$address" 2>/dev/null &
done
wait
