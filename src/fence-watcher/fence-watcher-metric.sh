# name: fence-watcher-metric
# A heartbeat of the fence watcher. By this machine's clock, because Prometheus compares it with the cluster's.
# Arguments: the nodes with a failed check, and the failed nodes that it cannot fence. Each list has spaces.
set -eu
. lib/metrics.sh

per_node() {
  printf '# TYPE %s gauge\n' "$1"
  for node in $2; do printf '%s{node="%s"} 1\n' "$1" "$node"; done
}

metric=quorate_fence_watcher_last_seen_timestamp_seconds
{
  printf '# TYPE %s gauge\n%s %s\n' $metric $metric "$(date +%s)"
  [ -z "$1" ] || per_node quorate_fence_check_failed "$1"
  [ -z "$2" ] || per_node quorate_fence_impossible "$2"
} > "$new"
publish fence-watcher
