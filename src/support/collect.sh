# name: collect
# Prints the logs and state of a machine for a support bundle. Only what is listed here is read.
# Arguments: where the machine's disk is, how many lines of each log, then configuration files.
. lib/sections.sh
root=$1 lines=$2
shift 2

bounded() { tail -n "$lines" | tail -c 2000000; }
run() { timeout $((20 * TIME_FACTOR)) "$@" 2>&1 < /dev/null || echo "$FAILED $1 exited with code $?"; }
show() { printf '\n$ %s\n' "$*"; run "$@"; }
journal() { run journalctl --no-pager --quiet --output=short-iso-precise --lines="$lines" "$@" | bounded; }

{
  show uname -a
  show cat /proc/uptime /proc/loadavg /proc/meminfo
  show df -hPTl -x tmpfs
  show ip -brief address
  show ip route
  show ss -ltnu
  show systemctl --no-pager --failed
  show systemctl --no-pager list-timers 'quorate-*'
} | section system.txt

journal --dmesg | section journal/kernel.log
for unit in kubelet containerd crio etcd haproxy nginx keepalived; do
  journal --unit="$unit.service" | section "journal/$unit.log"
done
# A pattern alone is an error where nothing matches it.
journal --unit='quorate-*' --unit=flannel-cni.service | section journal/quorate.log

for namespace in $NAMESPACES; do
  for container in $CONTAINERS; do
    for directory in "$root/var/log/pods/$namespace"_*/"$container"; do
      [ -d "$directory" ] || continue
      pod=${directory%/*}
      # The container before this one says why it crashed.
      # shellcheck disable=SC2012 # the names are the kubelet's
      ls -tr "$directory"/*.log 2>/dev/null | tail -n 2 | while IFS= read -r file; do
        tail -n "$lines" "$file" 2>&1 | bounded | section "pods/${pod##*/}/$container/${file##*/}"
      done
    done
  done
done

for file; do
  [ ! -f "$root$file" ] || head -c 262144 "$root$file" | section "files$file"
done
section end < /dev/null
