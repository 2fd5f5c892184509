#!/bin/sh
# Prints what a machine's components have recorded about themselves, for diagnosis/gather/machine-report.ts.
# Times are in seconds since the epoch. It writes no file.
# Arguments: the memory limit of a local machine or `max`, then the namespaces of the cluster's own pods.
. lib/containerd-root.sh
export LC_ALL=C
allowed=$1
shift
now=$(date +%s)
since=$((now - 60 * HISTORY_MINUTES))
briefly() { timeout $((4 * TIME_FACTOR)) "$@" 2>/dev/null; }
record() { (IFS=$(printf '\t') && printf '%s\n' "$*"); }
# gauge RESOURCE COMPONENT USED LIMIT [PID]
gauge() { case $3$4 in *[!0-9]*) ;; *) [ -z "$3" ] || [ -z "$4" ] || record gauge "$@" ;; esac; }
value() { cat "$1" 2>/dev/null; }

record boot $((now - $(ps -o etimes= -p 1)))

# containerd keeps the status of a container's last run, also while the API is down.
statuses=$(containerd_root)/io.containerd.grpc.v1.cri/containers
[ -d "$statuses" ] || ! pgrep -x kubelet >/dev/null || record unread 'restarts of containers'
for namespace in "$@"; do
  for log in /var/log/containers/*_"$namespace"_*.log; do
    name=${log##*/} id=${log##*-}
    [ -f "$statuses/${id%.log}/status" ] || continue
    read -r status < "$statuses/${id%.log}/status"
    case $status in *'"FinishedAt":0,'*) ;; *) record container "$namespace" "${name%%_*}" "$status" ;; esac
  done
done

briefly journalctl --quiet --output=short-unix --since="@$since" --lines=2000 _PID=1 |
  sed -nE 's/^([0-9]+)[^ ]* [^ ]+ [^ ]+ ([^ ]+)\.service: (Main process exited, (.*)|Failed with result .(oom-kill).*)/unit\t\1\t\2\t\4\5/p'
# Only kills for the whole machine's lack of memory. A container that exceeds its own limit is its owner's concern.
briefly journalctl --quiet --output=short-unix --since="@$since" --lines=2000 --dmesg --priority=err |
  sed -nE 's/^([0-9]+).*: Out of memory: Killed process [0-9]+ \(([^)]*)\).*/oom\t\1\t\2/p'
{
  briefly find /var/log/pods/kube-system_etcd-*/etcd -name '*.log' -mmin "-$HISTORY_MINUTES" -exec tail -c 4000000 {} \;
  briefly journalctl --quiet --output=cat --since="@$since" --lines=5000 --unit=etcd.service
} | grep -F 'became leader at term' | sed -nE 's/.*"ts":"([^"]+)".*/election\t\1/p'

# cgroup_of PID CONTROLLER
cgroup_of() {
  if [ -f /sys/fs/cgroup/cgroup.controllers ]; then sed -n 's|^0::|/sys/fs/cgroup|p' "/proc/$1/cgroup"
  else sed -n "s|^[0-9]*:$2:|/sys/fs/cgroup/$2|p" "/proc/$1/cgroup"; fi 2>/dev/null
}
# tasks COMPONENT CGROUP
tasks() { gauge tasks "$1" "$(value "$2/pids.current")" "$(value "$2/pids.max")"; }
for component in etcd kube-apiserver kube-controller-manager kube-scheduler kubelet containerd haproxy kube-proxy; do
  # The kernel cuts names after 15 characters. Workloads may use the same names, but not the machine's network.
  for pid in $(pgrep -x "$(printf %.15s $component)" --ns 1 --nslist net); do
    gauge files $component "$(briefly find "/proc/$pid/fd" -mindepth 1 | wc -l)" \
      "$(awk '/^Max open files/ { print $4 }' "/proc/$pid/limits" 2>/dev/null)" "$pid"
    group=$(cgroup_of "$pid" memory)
    # The page cache is left out, because the kernel can drop it.
    limit=$(value "$group/memory.max" || value "$group/memory.limit_in_bytes")
    gauge memory $component "$(sed -nE 's/^(anon|total_rss) //p' "$group/memory.stat" 2>/dev/null)" \
      "$([ "$limit" = max ] && echo 0 || echo "$limit")"
    group=$(cgroup_of "$pid" pids)
    tasks $component "$group"
    # The kubelet sets podPidsLimit on the pod, which is the parent of the container.
    case $group in */kubepods*/*) tasks $component "${group%/*}" ;; esac
  done
done
# With systemd's driver, the name ends in .slice.
for group in /sys/fs/cgroup/kubepods* /sys/fs/cgroup/pids/kubepods*; do tasks pods "$group"; done

# Without a limit of its own, a component can take what the machine has left.
memory=$(awk '/^MemTotal/ { all = $2 } /^MemAvailable/ { printf "%.0f %.0f", (all - $2) * 1024, all * 1024 }' /proc/meminfo)
# A machine that is a container sees all memory of its host, and may be allowed less.
# With cgroup v2, it cannot read a limit above its own cgroup, which is where a local machine has it.
[ "$allowed" != max ] ||
  allowed=$(value /sys/fs/cgroup/memory.max || sed -n 's/^hierarchical_memory_limit //p' /sys/fs/cgroup/memory/memory.stat 2>/dev/null)
if [ "${allowed:-max}" != max ] && [ "$allowed" -lt "${memory#* }" ]; then
  gauge memory machine "$(cat /sys/fs/cgroup/memory.stat /sys/fs/cgroup/memory/memory.stat 2>/dev/null | sed -nE 's/^(anon|total_rss) //p')" "$allowed"
else gauge memory machine "${memory% *}" "${memory#* }"; fi

# kernel_gauge SYSCTL USED
kernel_gauge() { gauge "$1" kernel "$2" "$(value "/proc/sys/$(echo "$1" | tr . /)")"; }
kernel_gauge net.netfilter.nf_conntrack_max "$(value /proc/sys/net/netfilter/nf_conntrack_count)"
kernel_gauge fs.file-max "$(cut -f 1 /proc/sys/fs/file-nr)"
kernel_gauge kernel.pid_max "$(sed -E 's|.*/([0-9]+) .*|\1|' /proc/loadavg)"
kernel_gauge net.ipv4.neigh.default.gc_thresh3 "$(ip -4 neigh show | grep -vc PERMANENT)"
# These limits are per user, and the cluster's components run as root. Forked processes share an instance's descriptor.
instances=$(briefly find /proc/[0-9]*/fd -maxdepth 1 -uid 0 -lname anon_inode:inotify | sed 's|/fd/|/fdinfo/|')
kernel_gauge fs.inotify.max_user_instances "$(echo "$instances" | grep -c .)"
kernel_gauge fs.inotify.max_user_watches "$(echo "$instances" | briefly xargs -r cat | grep -c ^inotify)"

# balancer UNIT SOCKET
balancer() {
  [ -S "$2" ] || return 0
  info=$(echo 'show info' | briefly socat -t 2 stdio "UNIX-CONNECT:$2,nonblock")
  [ -n "$info" ] || { record unread "the statistics of $1"; return; }
  gauge connections "$1" "$(echo "$info" | sed -n 's/^CurrConns: //p')" "$(echo "$info" | sed -n 's/^Maxconn: //p')"
  echo 'show sess' | briefly socat -t 2 stdio "UNIX-CONNECT:$2,nonblock" |
    sed -nE 's/.* src=([0-9a-f.:]+):[0-9]+ .*/\1/p' | sort | uniq -c | sort -rn | head -n 3 |
    while read -r number address; do record client "$1" "$address" "$number"; done
}
balancer haproxy "$HAPROXY_STATS_SOCKET"
balancer quorate-node-balancer "$NODE_BALANCER_SOCKET"
record complete
