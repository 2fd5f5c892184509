#!/bin/sh
# Prints what quorate wants to know of a machine, in records separated by tabs (machine-facts.ts reads them). Arguments:
# paths to look below, --, systemd units. With LOOK in the environment it also runs that Perl program (look.pl).
# Each command looks at each machine, so it starts few programs: the shell reads what it can.
. lib/foreign.sh

fact() { printf 'fact\t%s\t%s\n' "$1" "$2"; }
# first_line FACT FILE
first_line() { value=; [ -r "$2" ] && read -r value < "$2"; fact "$1" "$value"; }
# encoded RECORD FILE
encoded() { [ -f "$2" ] && printf '%b\t' "$1" && base64 -w0 < "$2" && echo; }
# started NAME STAT_FILE: in clock ticks since the boot
started() {
  read -r stat < "$2" || return
  # shellcheck disable=SC2086 # its fields
  set -- "$1" ${stat##*) }
  printf 'started\t%s\t%s\n' "$1" "${21}"
}

paths=
while [ "$#" -gt 0 ] && [ "$1" != -- ]; do [ -e "$1" ] && paths="$paths $1"; shift; done
shift
fact now "$(date +%s%N)"
started self /proc/$$/stat
first_line hostname /proc/sys/kernel/hostname
first_line kernel /proc/sys/kernel/osrelease
fact arch "$(uname -m)"
first_line machine-id /etc/machine-id
first_line boot-id /proc/sys/kernel/random/boot_id
# As the kubelet counts: nproc leaves out isolated CPUs.
fact cpus "$(getconf _NPROCESSORS_ONLN)"
while read -r key value _; do [ "$key" = MemTotal: ] && fact memory-kib "$value" && break; done < /proc/meminfo
while read -r key value _; do [ "$key" = CapBnd: ] && fact capabilities "$value" && break; done < /proc/1/status
while read -r a b _ _ hard _; do [ "$a $b" = 'Max open' ] && fact nofile "$hard" && break; done < /proc/1/limits
[ -f /sys/fs/cgroup/cgroup.controllers ] && fact cgroup v2 || fact cgroup v1
[ -f "$CLUSTER_PATH" ] && first_line cluster "$CLUSTER_PATH"
foreign

# A member whose disk was emptied exits with this message: its leader counts on entries that it had confirmed (raft,
# commitTo). Its new log does not count as data.
has_lost_log() {
  if [ -f "$UNITS_DIR/etcd.service" ]; then
    journalctl -u etcd.service -n 100 -o cat
  else
    # shellcheck disable=SC2012 # the names are etcd's own
    tail -c 20000 "$(ls -t /var/log/pods/kube-system_etcd-*/etcd/*.log | head -n 1)"
  fi 2>/dev/null | grep -qF 'Was the raft log corrupted, truncated, or lost?'
}
for wal in /var/lib/etcd/member/wal/*.wal; do
  [ -e "$wal" ] || break
  # Only the first segment of a log has this name.
  case $wal in */0000000000000000-0000000000000000.wal) has_lost_log && break ;; esac
  fact etcd-data yes
  break
done
[ -e "$ETCD_MEMBER_MARK" ] && fact etcd-had-data yes
for file in /proc/[0-9]*/comm; do
  read -r program < "$file"
  case $program in
    etcd | kube-apiserver) printf 'running\t%s\n' "$program" ;;
    kube-scheduler) started kube-scheduler "${file%comm}stat" ;;
    # Containers on the machine may have their own.
    kube-proxy) [ "${file%comm}ns/net" -ef /proc/self/ns/net ] && started kube-proxy "${file%comm}stat" ;;
    # The kernel cuts names after 15 characters.
    kube-controller) started kube-controller-manager "${file%comm}stat" ;;
    cilium-agent)
      image=${file%comm}root/usr/bin
      # One that has just ended says nothing.
      if [ -e "$image/cilium-envoy" ]; then fact envoy yes; elif [ -e "$image/cilium-agent" ]; then fact envoy no; fi ;;
  esac
done 2>/dev/null
for path in /etc/kubernetes/manifests/etcd.yaml "$UNITS_DIR/etcd.service"; do
  [ -f "$path" ] && sed -n 's/^[- ]*--\(initial-[a-z-]*\)=\([^ \\]*\).*/etcd\t\1\t\2/p' "$path"
done
# shellcheck source=/dev/null
( . /etc/os-release; fact os-id "$ID"; fact os-version "$VERSION_ID"; fact os-name "$PRETTY_NAME" )

# shellcheck disable=SC2086 # a list
[ -n "$paths" ] && find $paths -xdev -type f -printf 'stat\t%m\t%T@\t%p\n'
# One awk marks the lines of several programs.
{
  echo @disk
  df -k --output=file,size,avail,target /var/lib /var/lib/etcd /var/lib/containerd /var/lib/kubelet /var/log 2>/dev/null
  echo @table; timeout $((10 * TIME_FACTOR)) nft list tables 2>/dev/null && echo listed
  echo @owner; getent passwd etcd; getent group etcd
  echo @address; ip -o -4 addr show 2>/dev/null
  # shellcheck disable=SC2086
  [ -n "$paths" ] && echo @sum && find $paths -xdev -type f -exec sha256sum {} +
  echo @unit
  systemctl show "$UTC_TIMESTAMPS" \
    -p Id,ActiveState,UnitFileState,ActiveEnterTimestamp,StateChangeTimestamp,CanReload "$@" 2>/dev/null
  [ -S /run/containerd/containerd.sock ] && command -v ctr >/dev/null && echo @image &&
    timeout $((10 * TIME_FACTOR)) ctr -n k8s.io images ls -q 2>/dev/null && echo @pinned &&
    timeout $((10 * TIME_FACTOR)) ctr -n k8s.io images ls -q "labels.\"$PINNED_LABEL\"==pinned" 2>/dev/null
  [ -S "$HAPROXY_STATS_SOCKET" ] && command -v socat >/dev/null && echo @haproxy &&
    echo 'show stat' | timeout $((3 * TIME_FACTOR)) socat -t $((2 * TIME_FACTOR)) stdio "$HAPROXY_STATS_SOCKET" 2>/dev/null
} | awk '
  /^@/ { kind = substr($0, 2); next }
  kind == "disk" && /^\// && !seen[$4]++ { print "filesystem\t" $1 "\t" $2 "\t" $3 "\t" $4 }
  kind == "owner" { split($0, field, ":"); owner = owner "\t" field[3] }
  kind == "address" { print "address\t" $2 "\t" $4 }
  kind == "sum" { print "sum\t" $1 "\t" substr($0, 67) }
  kind ~ /^(unit|image|pinned|table|haproxy)$/ { print kind "\t" $0 }
  END { print "etcd-user" owner }'

set --
for path in /etc/kubernetes/pki/*.crt /etc/kubernetes/pki/etcd/*.crt /etc/kubernetes/*.conf \
  /var/lib/kubelet/pki/kubelet-client-current.pem /var/lib/kubelet/pki/kubelet-server-current.pem; do
  [ -f "$path" ] && set -- "$@" "$path"
done
[ "$#" -gt 0 ] && awk '
  /^ *client-certificate-data: / { print "pem\t" FILENAME "\t" $2 }
  /^ *certificate-authority-data: / { print "authority\t" FILENAME "\t" $2 }
  /BEGIN CERT/, /END CERT/ { print "certificate\t" FILENAME "\t" $0 }' "$@"
# shellcheck disable=SC2086 # a list
command -v dpkg-query >/dev/null &&
  dpkg-query -W -f='package\t${Package}\t${db:Status-Status}\n' $HOST_PACKAGES 2>/dev/null
encoded 'backup\tstate' "$BACKUP_STATE_DIR/state.json"
encoded 'backup\trehearsal' "$BACKUP_STATE_DIR/rehearsal.json"
encoded renewal "$RENEWAL_STATE_PATH"
encoded binaries "$BINARIES_STAMP"
if [ -n "${LOOK-}" ] && { [ -z "$LOOK_ONLY_NEW" ] || [ ! -e "$CLUSTER_PATH" ]; }; then
  perl -e "$LOOK" "$LOOK_PORTS" "$LOOK_TARGETS" "$LOOK_DISK_MS" "$LOOK_MODULES" "$LOOK_BPF" 2>/dev/null
  fact end "$(date +%s%N)"
fi
exit 0
