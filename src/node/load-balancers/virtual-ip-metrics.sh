#!/bin/sh
# Written by quorate. keepalived runs it with INSTANCE, the instance's name, its new state and its priority.
set -eu
. lib/metrics.sh

exec 9>> "$MACHINE_METRICS_DIR/.lock"
flock -w $((5 * TIME_FACTOR)) 9
if [ "${3:-}" != MASTER ]; then
  write_held 0
  exit 0
fi
write_held 1
taken=0
[ ! -f "$MACHINE_METRICS_DIR/taken.prom" ] || while read -r name value; do
  [ "$name" != quorate_virtual_ip_taken_total ] || taken=$value
done < "$MACHINE_METRICS_DIR/taken.prom"
write_taken $((taken + 1))
