# name: facts
# Prints what quorate wants to know of a machine, in records separated by tabs (machine-facts.ts reads them). Arguments:
# paths to look below, --, systemd units. The environment can name a BACKUP_DIRECTORY to measure, and more to run:
# LOOK (look.pl) and NEXT_BOOT (next-boot.sh). SKIP_PINS leaves out which images are pinned.
# LISTED_PACKAGES names more packages to look for.
# Every quorate command runs this on every machine, so it uses shell builtins where it can.
. lib/cgroups.sh
. lib/containerd-root.sh
. lib/endpoint.sh
. lib/etcd-disk.sh
. lib/foreign.sh
. lib/hardware-report.sh
. lib/host-facts.sh
. lib/layout.sh
. lib/lock-record.sh
. lib/port-holders.sh
. lib/programs.sh
. lib/systemd.sh
. lib/vrrp.sh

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

# On a dead disk, the rest would hang, or take unreadable files for missing ones.
hardware_report || exit 0

paths=
while [ "$#" -gt 0 ] && [ "$1" != -- ]; do [ -e "$1" ] && paths="$paths $1"; shift; done
shift
fact now "$(date +%s%N)"
started self /proc/$$/stat
started init /proc/1/stat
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
cgroup_facts
for device in /sys/class/net/*; do
  case ${device##*/} in lo | veth* | lxc* | cali* | '*') continue ;; esac
  read -r value < "$device/mtu" && printf 'mtu\t%s\t%s\n' "${device##*/}" "$value"
done 2>/dev/null
cluster=
[ -f "$CLUSTER_PATH" ] && first_line cluster "$CLUSTER_PATH" && cluster=$value
foreign
encoded adopted "$ADOPTED_PATH"
host_facts
if [ -f "$WRITTEN_DIR$CONTAINERD_CONFIG_PATH" ] && ! cmp -s "$WRITTEN_DIR$CONTAINERD_CONFIG_PATH" "$CONTAINERD_CONFIG_PATH"; then
  for path in "$WRITTEN_DIR$CONTAINERD_CONFIG_PATH" "$CONTAINERD_CONFIG_PATH"; do encoded containerd-config "$path"; done
fi
discover_layout
print_layout
port_holders
# What lies elsewhere on hosts that quorate did not build. `named` has a path on each line.
named='' other_data='' skipped=/nonexistent
if ! is_built_by_quorate; then
  other_data=$(layout_value member.data "$ETCD_DATA_DIR")
  if [ "$other_data" = "$ETCD_DATA_DIR" ]; then other_data=; else ETCD_DATA_DIR=$other_data; fi
  for root in $(layout_value node.root) $(containerd_root); do
    case " $DATA_DIRECTORIES " in *" $root "*) ;; *) DATA_DIRECTORIES="$DATA_DIRECTORIES $root" ;; esac
  done
  pki=$(layout_value ca /etc/kubernetes/pki/ca.crt)
  named=$(layout_files; layout_records pod | cut -f 2; printf '%s\n' "${pki%/*}"/* "${pki%/*}"/etcd/*)
  # kubeadm keeps copies of etcd's data there.
  skipped=/etc/kubernetes/tmp
  (balancer_facts '')
fi
STAT='stat\t%m\t%T@\t%p\t%U\n'
# The regular files among them. Data can be named too, and is large.
named_files() (
  set -f
  IFS='
'
  # shellcheck disable=SC2086 # a list
  exec find -L $named -maxdepth 0 -type f -size -1000k -printf "$STAT" -exec sha256sum {} + 2>/dev/null
)

# A member whose disk was wiped exits with this message: the leader expects entries that it had acknowledged (raft,
# commitTo). Its new log does not count as data.
has_lost_log() {
  if [ -f "$UNITS_DIR/etcd.service" ]; then
    log=$(journalctl -u etcd.service -n 100 -o cat)
  else
    set -- /var/log/pods/kube-system_etcd-*/etcd/*.log
    # shellcheck disable=SC2012 # the names are etcd's own
    [ "$#" -eq 1 ] || set -- "$(ls -t "$@" | head -n 1)"
    log=$(tail -c 20000 "$1")
  fi 2>/dev/null
  case $log in *'Was the raft log corrupted, truncated, or lost?'*) ;; *) return 1 ;; esac
}
for wal in "$ETCD_DATA_DIR"/member/wal/*.wal; do
  [ -e "$wal" ] || break
  # Only the first segment of a log has this name.
  case $wal in */0000000000000000-0000000000000000.wal) has_lost_log && break ;; esac
  fact etcd-data yes
  break
done
is_etcd_disk_away && fact etcd-disk away
[ -d "$LOCAL_VOLUMES_DIR" ] && find -H "$LOCAL_VOLUMES_DIR" -maxdepth 0 \( -perm /077 -o ! -uid 0 \) -printf 'open-volumes\t%m\n'
for file in /proc/[0-9]*/comm; do
  read -r program < "$file" || continue
  case $program in
    etcd | kube-apiserver)
      pid=${file%/comm}
      is_own_process "$program" "${pid#/proc/}" || continue
      printf 'running\t%s\n' "$program"
      started "$program" "${file%comm}stat" ;;
    kube-scheduler) started kube-scheduler "${file%comm}stat" ;;
    # Containers on the machine may run processes with the same names.
    kube-proxy | flanneld) [ "${file%comm}ns/net" -ef /proc/self/ns/net ] && started "$program" "${file%comm}stat" ;;
    # The kernel cuts names after 15 characters.
    kube-controller) started kube-controller-manager "${file%comm}stat" ;;
    cilium-agent)
      image=${file%comm}root/usr/bin
      # An agent that has just exited yields no fact.
      if [ -e "$image/cilium-envoy" ]; then fact envoy yes; elif [ -e "$image/cilium-agent" ]; then fact envoy no; fi ;;
  esac
done 2>/dev/null
# shellcheck source=/dev/null
( . /etc/os-release; fact os-id "${ID-}"; fact os-version "${VERSION_ID-}"; fact os-name "${PRETTY_NAME-}" )

modules=
[ -e /run/systemd/container ] || for name in $KERNEL_MODULES; do [ -d "/sys/module/$name" ] || modules="$modules $name"; done
programs=$(installed_programs)
for path in $programs; do
  # Below a noexec mount, an intact program fails the first test.
  [ -x "$path" ] || [ -n "$(find -L "$path" -perm -100 2>/dev/null)" ] || printf 'deleted\t%s\n' "$path"
done
# Programs are too large to hash each time, so only those are hashed that were touched after the list of them. Local
# machines share theirs through hard links, and each new link changes the ctime.
touched_programs() {
  # shellcheck disable=SC2086 # a list
  find $programs -maxdepth 0 \( -newer "$BINARIES_STAMP" -o -cnewer "$BINARIES_STAMP" -links 1 \) \
    \( -type l -o -printf "$STAT" \) -exec sha256sum {} + 2>/dev/null
}
[ ! -d "$TOOLS_DIR" ] || { [ -x "$TOOLS_DIR/etcdctl" ] && [ -x "$TOOLS_DIR/etcdutl" ]; } || fact tools missing
[ -f "$PREPARE_ETCD_PATH" ] && for path in /etc/kubernetes/pki/etcd/ca.crt /etc/kubernetes/pki/etcd/server.* \
  /etc/kubernetes/pki/etcd/peer.*; do
  [ ! -f "$path" ] || [ -f "$ETCD_KEYS_DIR/${path##*/}" ] || printf 'etcd-key\t%s\n' "${path##*/}"
done
# Only the names of the settings: their values can be secret.
for unit; do
  for path in "$UNITS_DIR/$unit.d"/*.conf "$UNITS_DIR.control/$unit.d"/*.conf "/run/systemd/system/$unit.d"/*.conf \
    "/run/systemd/system.control/$unit.d"/*.conf; do
    [ -f "$path" ] && [ ! -e "$WRITTEN_DIR$path" ] || continue
    while IFS='= ' read -r key _ || [ -n "$key" ]; do
      case $key in *[!A-Za-z]*) ;; [A-Z][a-z]* | OOM*) printf 'drop-in\t%s\t%s\n' "$path" "$key" ;; esac
    done < "$path"
  done
done

# systemd takes as long for a unit that does not exist as for any other, and a worker has few of them.
show_units() {
  known=
  for unit; do
    # A running unit has the first link, even if its file was deleted.
    for file in "/run/systemd/units/invocation:$unit" /run/systemd/*/"$unit" "/etc/systemd/system/$unit" \
      "/usr/lib/systemd/system/$unit" "/lib/systemd/system/$unit" "/usr/local/lib/systemd/system/$unit"; do
      if [ -e "$file" ] || [ -L "$file" ]; then known="$known $unit" && continue 2; fi
    done
    printf 'Id=%s\nActiveState=inactive\n\n' "$unit"
  done
  # shellcheck disable=SC2086 # a list
  [ -z "$known" ] || systemd_show \
    -p Id,ActiveState,UnitFileState,ActiveEnterTimestamp,StateChangeTimestamp,CanReload,NRestarts,Job $known 2>/dev/null ||
    printf '\nId=%s\nActiveState=unknown\n' $known
}

DF='df -k --output=file,size,avail,itotal,iavail,target'
# The directory, or the one in which the first backup will create it. A network file system may never answer.
backup_disk() {
  # shellcheck disable=SC2016 # the inner shell expands it
  row=$(timeout -s KILL $((5 * TIME_FACTOR)) sh -c 'until [ -e "$1/" ]; do set -- "${1%/*}"; done; exec $0 "$1/"' "$DF" "$1")
  case $row in *'/ '*) printf '%s %s\n' "$1" "${row#*/ }" ;; *) printf 'df: %s: no answer\n' "$1" ;; esac
}

# The archives that the machine's records name, and that its directory lacks.
missing_backups() {
  # shellcheck disable=SC2016 # the inner shell expands it
  sed -n 's/.*"archive": *"\([^"]*\)".*/\1/p' "$BACKUP_STATE_DIR/state.json" "$BACKUP_STATE_DIR/copy.json" |
    timeout -s KILL $((2 * TIME_FACTOR)) sh -c 'while read -r name; do
      [ -e "$0/$name" ] || printf "missing-backup\t%s\n" "$name"
    done' "$BACKUP_DIRECTORY"
}

haproxy_stats() {
  [ ! -S "$1" ] || echo 'show stat' |
    socat -T $((2 * TIME_FACTOR)) -t $((2 * TIME_FACTOR)) stdio "UNIX-CONNECT:$1,nonblock" 2>/dev/null
}

# No checksums here: these files may be gigabytes in size.
for path in $PLAIN_SNAPSHOTS; do [ -f "$path" ] && find "$path" -type f -printf "$STAT"; done
for path in "$TRANSFER_DIR" "$KUBEADM_STAGE_DIR"; do [ -d "$path" ] && find "$path" -maxdepth 0 -printf "$STAT"; done
# One awk marks the lines of several programs.
{
  echo @disk
  # shellcheck disable=SC2086 # a list
  LC_ALL=C $DF $DATA_DIRECTORIES ${other_data:+"$other_data"} $WORKING_DIRECTORIES 2>&1
  # The df of uutils calls every path that it cannot read missing, also after an I/O error.
  # shellcheck disable=SC2086 # a list
  LC_ALL=C find -L $DATA_DIRECTORIES ${other_data:+"$other_data"} $WORKING_DIRECTORIES -maxdepth 0 -false 2>&1
  [ -z "${BACKUP_DIRECTORY-}" ] || backup_disk "$BACKUP_DIRECTORY" 2>/dev/null
  # Only writable settings: in a container, the others belong to the host.
  echo @setting; for path in $KERNEL_SETTINGS; do [ -w "$PROC_SYS/$path" ] && echo "$path"; done
  # shellcheck disable=SC2086 # a list
  [ -n "$modules" ] && echo @module && modprobe --dry-run --verbose --use-blacklist --all $modules 2>/dev/null
  if timeout $((10 * TIME_FACTOR)) sh -c "$LIST_TABLES" 2>/dev/null; then echo listed; else echo; fi
  echo @owner; getent passwd etcd && getent group etcd
  echo @address; ip -o addr show 2>/dev/null
  echo @route; ip -o -4 route show table all 2>/dev/null
  echo @advertised; ip -6 route show default proto ra 2>/dev/null
  echo @file
  # shellcheck disable=SC2086 # a list
  [ -z "$paths" ] || find $paths -xdev -path $skipped -prune -o -type f -printf "$STAT" -exec sha256sum {} + \
    -o -type d \( -perm /022 -o ! -uid 0 \) -printf 'directory\t%m\t%U\t%p\n' -false \
    -o -path "$MANIFESTS_DIR" -printf 'fact\tmanifests-changed\t%T@\n'
  [ -z "$named" ] || named_files
  [ -z "$programs" ] || touched_programs
  echo @unit
  show_units "$@"
  [ -S /run/containerd/containerd.sock ] && command -v ctr >/dev/null && echo @image &&
    { timeout $((10 * TIME_FACTOR)) ctr -n k8s.io images ls -q 2>/dev/null || { printf '@ctr-exit\n%s\n' $?; false; }; } &&
    [ -z "${SKIP_PINS-}" ] && echo @pinned &&
    timeout $((10 * TIME_FACTOR)) ctr -n k8s.io images ls -q "labels.\"$PINNED_LABEL\"==pinned" 2>/dev/null
  echo @haproxy; haproxy_stats "$HAPROXY_STATS_SOCKET"
  echo @balancer; haproxy_stats "$NODE_BALANCER_SOCKET"
} | awk -v sysctls="$PROC_SYS/" '
  function sysctl(path,   value) { path = sysctls path; getline value < path; close(path); return value }
  # The last mount on a path hides earlier mounts. After an error, ext4 reports emergency_ro.
  BEGIN { while ((getline < "/proc/mounts") > 0) { mode[$2] = $4 ~ /(^|,)(emergency_)?ro(,|$)/ ? "ro" : "rw" } }
  # A bind mount shows only a part of its file system.
  BEGIN { while ((getline < "/proc/self/mountinfo") > 0) { part[$5] = $4 == "/" ? "" : $3; if ($4 == "/" && !whole[$3]) whole[$3] = $5 } }
  # Newer nft counts the elements of a set beside its size.
  function rule(line) { sub(/[ \t]*# count [0-9]+$/, "", line); return line "\n" }
  function loaded(path,   line, all) { while ((getline line < path) > 0) all = all rule(line); return all }
  /^@/ { kind = substr($1, 2) }
  /^@compare / { if (rules != loaded($2)) print "altered\t" $3 " " $4; rules = "" }
  /^@/ { next }
  kind == "rules" { rules = rules rule($0) }
  kind == "proxy" { proxy = proxy $0 }
  kind == "disk" && /^\// {
    target = listed = $6
    for (i = 7; i <= NF; i++) { target = target " " $i; listed = listed "\\040" $i }
    print "filesystem\t" $1 "\t" $2 "\t" $3 "\t" target "\t" $4 "\t" $5 "\t" mode[listed] "\t" whole[part[listed]]
  }
  kind == "disk" && sub(/^find: \047/, "df: ") { sub(/\047: /, ": ") }
  kind == "disk" && /^df: \// && !/No such file/ && !failed[$2]++ { print "unmeasured\t" substr($0, 5) }
  kind == "module" && sub(/^insmod .*\//, "") && sub(/\.ko.*/, "") { print "unloaded\t" $0 }
  kind == "owner" { split($0, field, ":"); owner = owner "\t" field[3] }
  kind == "address" && $3 == "inet6" && / scope global/ && !/ dadfailed/ { print "address6\t" $2 "\t" $4 }
  kind == "address" && $3 == "inet" { print "address\t" $2 "\t" $4 }
  kind == "route" && $2 == "dev" && !/ scope host/ { print "on-link\t" $3 "\t" $1 }
  kind == "route" && $2 == "via" && $5 == "flannel.1" { print "flannel-route\t" $1 }
  kind == "route" && $2 == "dev" && $3 ~ /^veth/ { print "pod-address\t" $1 }
  kind == "setting" && (value = sysctl($0)) != "" { print "setting\t" $0 ":" value }
  # With 0, a network manager handles the advertisements itself.
  kind == "advertised" && sub(/.* dev /, "") && sysctl("net/ipv6/conf/" $1 "/accept_ra") + 0 { print "advertised\t" $1 }
  kind == "balancer" && split($0, field, ",") && field[1] == "kube-apiserver" && field[2] !~ /_|END$/ {
    print "endpoint\tbackend\t" field[2] "\t" field[18]
    if (match($0, /,[0-9.]+:[0-9]+,/) && split(substr($0, RSTART + 1), at, ":")) print "endpoint\tlisted\t" field[2] "\t" at[1]
  }
  kind == "file" { print (/^(stat|fact|directory)\t/ ? $0 : "sum\t" $1 "\t" substr($0, 67)) }
  kind == "table" && /^(table |listed$)/ { sub(/ [{].*/, ""); print "table\t" $0 }
  kind ~ /^(unit|image|ctr-exit|pinned|haproxy)$/ { print kind "\t" $0 }
  END { if (proxy != "" && proxy !~ /vmap/) print "altered\tip kube-proxy"; print "etcd-user" owner }' || exit

set --
for path in /etc/kubernetes/pki/*.crt /etc/kubernetes/pki/etcd/*.crt /etc/kubernetes/*.conf \
  /var/lib/kubelet/pki/kubelet-client-current.pem /var/lib/kubelet/pki/kubelet-server-current.pem; do
  [ -f "$path" ] && set -- "$@" "$path"
done
# Of other certificates only the cluster's own: a flag can name a bundle of public CAs.
[ -z "$named" ] || while IFS= read -r path; do
  case " $* " in *" $path "*) ;; *) [ -f "$path" ] && set -- "$@" "$path" ;; esac
done <<EOT
$(printf '%s\n' "$pki" "${pki%/*}"/*.crt "${pki%/*}"/etcd/*.crt "$(layout_value node.kubeconfig)"
  layout_records file | awk -F '\t' '$3 ~ /^etcd .*(cert|ca)-file$|^kube-apiserver --(tls-cert-file|etcd-c|.*client-c)/ { print $1 }')
EOT
[ "$#" -gt 0 ] && awk '
  /^ *client-certificate-data: / { print "pem\t" FILENAME "\t" $2 }
  /^ *certificate-authority-data: / { print "authority\t" FILENAME "\t" $2 }
  /BEGIN CERT/, /END CERT/ { print "certificate\t" FILENAME "\t" $0 }' "$@"
# shellcheck disable=SC2086 # a list
command -v dpkg-query >/dev/null &&
  dpkg-query -W -f='package\t${Package}\t${db:Status-Status}\n' $HOST_PACKAGES ${LISTED_PACKAGES-} 2>/dev/null
for file in "$IPAM_DIR"/flannel/[0-9]*.*; do [ -f "$file" ] && printf 'reserved\t%s\n' "${file##*/}"; done
[ -x "$FILTER_SOURCES_PATH" ] && for device in $("$FILTER_SOURCES_PATH" missing 2>/dev/null); do printf 'unfiltered\t%s\n' "$device"; done
endpoint_facts
vrrp_facts
encoded 'backup\tstate' "$BACKUP_STATE_DIR/state.json"
encoded 'backup\trehearsal' "$BACKUP_STATE_DIR/rehearsal.json"
encoded 'backup\tcopy' "$BACKUP_STATE_DIR/copy.json"
[ -z "${BACKUP_DIRECTORY-}" ] || missing_backups 2>/dev/null
encoded renewal "$RENEWAL_STATE_PATH"
encoded rewind "$REWIND_MARK_PATH"
lock_record
for file in "$JOBS_DIR"/*.json; do encoded "job\t${file##*/}" "$file"; done
encoded binaries "$BINARIES_STAMP"
[ -f "$MACHINES_PATH" ] && while read -r name address _; do printf 'admitted\t%s\t%s\n' "$name" "$address"; done < "$MACHINES_PATH"
[ -z "${NEXT_BOOT-}" ] || sh -c "$NEXT_BOOT" 2>/dev/null
if [ -n "${LOOK-}" ] && grep -qsi '^ENABLED=yes' /etc/ufw/ufw.conf; then
  iptables -w 5 -S 2>/dev/null | awk '{ print "ufw\t" $0 }'
fi
if [ -n "${LOOK-}" ] && { [ -z "$LOOK_ONLY_NEW" ] || [ ! -e "$CLUSTER_PATH" ]; }; then
  # A machine of a cluster uses the ports itself, and has thousands of open files to search.
  [ -z "$cluster" ] || LOOK_PORTS=
  perl -e "$LOOK" "$LOOK_PORTS" "$LOOK_TARGETS" "$LOOK_DISK_MS" "$LOOK_MODULES" "$LOOK_BPF" "$LOOK_WRITES" 2>/dev/null
  fact end "$(date +%s%N)"
fi
fact complete yes
