# name: self-report
# Prints what a machine's components have recorded about themselves, for diagnosis/gather/machine-report.ts.
# Times are in seconds since the epoch. It writes no file. `status` waits for it, so it uses builtins where it can.
# Arguments: the memory limit of a local machine or `max`, then the namespaces of the cluster's own pods.
. lib/containerd-root.sh
export LC_ALL=C
allowed=$1
shift
now=$(date +%s)
since=$((now - 60 * HISTORY_MINUTES))
briefly() { timeout $((4 * TIME_FACTOR)) "$@" 2>/dev/null; }
record() { printf %s "$1" && shift && for field; do printf '\t%s' "$field"; done && echo; }
# gauge RESOURCE COMPONENT USED LIMIT [PID]
gauge() { case $3$4 in *[!0-9]*) ;; *) [ -z "$3" ] || [ -z "$4" ] || record gauge "$@" ;; esac; }
# value FILE [KEY...]: sets $value to the file's first word, or to the word after a key at the start of a line.
value() {
  file=$1 value=
  shift
  { while read -r key rest; do
    [ $# -gt 0 ] || { value=$key && return; }
    case " $* " in *" $key "*) value=${rest%% *} && return ;; esac
  done < "$file"; } 2>/dev/null
  return 1
}

record boot $((now - $(ps -o etimes= -p 1)))

# containerd keeps the status of a container's last run, also while the API is down.
statuses=$(containerd_root)/io.containerd.grpc.v1.cri/containers
[ -d "$statuses" ] || ! pgrep -x kubelet >/dev/null || record unread 'restarts of containers'
for namespace in "$@"; do
  for log in /var/log/containers/*_"$namespace"_*.log; do
    name=${log##*/} id=${log##*-}
    [ -f "$statuses/${id%.log}/status" ] || continue
    status=
    read -r status < "$statuses/${id%.log}/status"
    case $status in '' | *'"FinishedAt":0,'*) ;; *) record container "$namespace" "${name%%_*}" "$status" ;; esac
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

# cgroups_of PID: sets $of_memory and $of_tasks.
cgroups_of() {
  of_memory='' of_tasks=''
  while IFS=: read -r _ controller path; do
    case $controller in
      memory) of_memory=/sys/fs/cgroup/memory$path ;;
      pids) of_tasks=/sys/fs/cgroup/pids$path ;;
      '') [ ! -f /sys/fs/cgroup/cgroup.controllers ] || { of_memory=/sys/fs/cgroup$path && of_tasks=$of_memory; } ;;
    esac
  done < "/proc/$1/cgroup"
} 2>/dev/null
# open_files COMPONENT PID
open_files() {
  while read -r a b _ soft _; do
    [ "$a $b" = 'Max open' ] || continue
    set -- "$1" "$2" "/proc/$2"/fd/*
    [ "$3" = "/proc/$2/fd/*" ] || gauge files "$1" $(($# - 2)) "$soft" "$2"
    break
  done < "/proc/$2/limits"
} 2>/dev/null
# tasks COMPONENT CGROUP
tasks() { value "$2/pids.current" && used=$value && value "$2/pids.max" && gauge tasks "$1" "$used" "$value"; }
# The kernel cuts names after 15 characters. Workloads may use the same names, but not the machine's network.
processes=$(pgrep -lx 'etcd|kube-(apiserver|controller|scheduler|proxy)|kubelet|containerd|haproxy' --ns 1 --nslist net 2>/dev/null)
for component in etcd kube-apiserver kube-controller-manager kube-scheduler kubelet containerd haproxy kube-proxy; do
  for word in $processes; do
    case $word in [0-9]*) pid=$word && continue ;; "${component%-manager}") ;; *) continue ;; esac
    open_files $component "$pid"
    cgroups_of "$pid"
    value "$of_memory/memory.max" || value "$of_memory/memory.limit_in_bytes"
    [ "$value" = max ] && limit=0 || limit=$value
    # The page cache is left out, because the kernel can drop it.
    value "$of_memory/memory.stat" anon total_rss && gauge memory $component "$value" "$limit"
    tasks $component "$of_tasks"
    # The kubelet sets podPidsLimit on the pod, which is the parent of the container.
    case $of_tasks in */kubepods*/*) tasks $component "${of_tasks%/*}" ;; esac
  done
done
# With systemd's driver, the name ends in .slice.
for group in /sys/fs/cgroup/kubepods* /sys/fs/cgroup/pids/kubepods*; do tasks pods "$group"; done

# Without a limit of its own, a component can take what the machine has left.
value /proc/meminfo MemTotal: && total=$((value * 1024))
# A machine that is a container sees all memory of its host, and may be allowed less.
# With cgroup v2, it cannot read a limit above its own cgroup, which is where a local machine has it.
if [ "$allowed" = max ]; then
  value /sys/fs/cgroup/memory.max || value /sys/fs/cgroup/memory/memory.stat hierarchical_memory_limit
  allowed=$value
fi
if [ "${allowed:-max}" != max ] && [ "$allowed" -lt "$total" ]; then
  value /sys/fs/cgroup/memory.stat anon || value /sys/fs/cgroup/memory/memory.stat total_rss
  gauge memory machine "$value" "$allowed"
else value /proc/meminfo MemAvailable: && gauge memory machine $((total - value * 1024)) "$total"; fi

# A sysctl has to be read in one piece, and the shell reads byte by byte.
settings=$(cd /proc/sys && grep -s . fs/file-* fs/inotify/max_user_* kernel/pid_max net/ipv4/neigh/default/gc_thresh3 \
  net/netfilter/nf_conntrack_count net/netfilter/nf_conntrack_max | tr / .)
# setting SYSCTL: sets $value to its first number.
setting() { case $settings in *"$1:"*) value=${settings#*"$1:"} && value=${value%%[!0-9]*} ;; *) value= ;; esac; }
# kernel_gauge SYSCTL USED
kernel_gauge() { setting "$1" && gauge "$1" kernel "$2" "$value"; }
setting net.netfilter.nf_conntrack_count && kernel_gauge net.netfilter.nf_conntrack_max "$value"
setting fs.file-nr && kernel_gauge fs.file-max "$value"
read -r _ _ _ threads _ < /proc/loadavg && kernel_gauge kernel.pid_max "${threads#*/}"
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
  used=${info#*CurrConns:?} limit=${info#*Maxconn:?}
  gauge connections "$1" "${used%%[!0-9]*}" "${limit%%[!0-9]*}"
  echo 'show sess' | briefly socat -t 2 stdio "UNIX-CONNECT:$2,nonblock" |
    sed -nE 's/.* src=([0-9a-f.:]+):[0-9]+ .*/\1/p' | sort | uniq -c | sort -rn | head -n 3 |
    while read -r number address; do record client "$1" "$address" "$number"; done
}
balancer haproxy "$HAPROXY_STATS_SOCKET"
balancer quorate-node-balancer "$NODE_BALANCER_SOCKET"
record complete
