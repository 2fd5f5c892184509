#!/bin/sh
# A heartbeat of the fence watcher. By this machine's clock, because Prometheus compares it with the cluster's.
set -eu
. lib/metrics.sh

metric=quorate_fence_watcher_last_seen_timestamp_seconds
printf '# TYPE %s gauge\n%s %s\n' $metric $metric "$(date +%s)" > "$new"
publish fence-watcher
