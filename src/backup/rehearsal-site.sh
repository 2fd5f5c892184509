# name: rehearsal-site
# Reserves a private directory for a rehearsal, and deletes it when this command ends, also with a lost connection.
# Arguments: the KiB of disk and of memory that the rehearsal needs; the kubelet's thresholds in percent and in KiB.
# Prints "ports" and three free ones.
set -eu
. lib/delete.sh
refuse() { echo "$1" >&2; exit 1; }
exec 9> /run/quorate-rehearsal.lock
flock -w $((10 * TIME_FACTOR)) 9 || refuse 'another rehearsal is in progress there'
delete_trees "$REHEARSAL_DIR"
trap 'delete_trees "$REHEARSAL_DIR"' EXIT
# A second signal follows the first, and must not end the deletion.
trap 'trap "" TERM HUP; exit' TERM HUP
install -d -m 0700 "$REHEARSAL_DIR"
lacking=$(df -Pk "$REHEARSAL_DIR" | awk -v need="$1" -v percent="$3" -v least="$4" 'NR == 2 {
  keep = $2 * percent / 100; if (keep < least) keep = least; printf "%d", (keep + need - $4) / 1024 + 1 }')
[ -n "$lacking" ] || refuse "cannot read the free space of $REHEARSAL_DIR"
[ "$lacking" -le 0 ] ||
  refuse "the disk of $REHEARSAL_DIR needs $lacking MiB more free space, or the kubelet would evict pods"
awk -v need="$2" '/^MemAvailable:/ { ok = $2 > need } END { exit !ok }' /proc/meminfo ||
  refuse "less than $(($2 / 1024)) MiB of memory is available"
# Below the ports of Services and of outgoing connections.
ss -Hltn | awk '{ sub(/.*:/, "", $4); used[$4] }
  END { for (port = 22379; found < 3; port++) if (!(port in used)) { free = free " " port; found++ }; print "ports" free }'
sleep infinity 9>&- &
wait
