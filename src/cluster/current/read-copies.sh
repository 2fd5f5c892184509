# name: read-copies
# Prints this node's copies of the cluster's state, in sections that start with @ (src/cluster/current/copies.ts).
# Arguments: `ADDRESS/PORT` of kube-proxy's /livez, if it runs; the families of its rules, `ip` and `ip6`; `thorough`
# for its connections too; names to resolve; then `UID=ADDRESS` of each CoreDNS pod.
. lib/kubelet-setting.sh
livez=$1 families=$2 depth=$3 names=$4
shift 4
seconds=$((2 * TIME_FACTOR))

# kube-proxy removes the rules of its other modes when it starts. Its iptables may have another backend than the host's.
rules() {
  echo "@nftables $1"
  nft list table "$1" kube-proxy 2>&1 && return
  [ ! -e /sys/class/net/kube-ipvs0 ] || { echo "@ipvs $1" && cat /proc/net/ip_vs && return; }
  echo "@iptables $1"
  if command -v "$1tables-nft-save" >/dev/null; then "$1tables-nft-save" -t nat; else "$1tables-save" -t nat; fi 2>&1
  # Running it would load its table into the kernel.
  ! grep -qsx nat "/proc/net/$1_tables_names" || "$1tables-legacy-save" -t nat 2>&1 || echo unreadable
}
for family in $families; do rules "$family"; done
if [ -n "$livez" ]; then
  echo @livez
  # curl would take longer to start than all the rest takes to run.
  # shellcheck disable=SC2016 # bash expands it
  timeout $seconds bash -c 'exec 3<>"/dev/tcp/$0" && printf "GET /livez HTTP/1.0\r\n\r\n" >&3 && read -r _ status _ <&3 &&
    printf %s "$status"' "$livez" 2>/dev/null
  echo " $?"
fi
if [ "$depth" = thorough ]; then
  sockets=$(ss -Htnp state established) && echo @connections && echo "$sockets" | grep -F '(("kube-proxy",'
  echo @speaker
  pgrep -x --ns 1 --nslist net speaker
fi

pods=$*
set --
for pod in $pods; do for name in $names; do set -- "$@" "${pod#*=} 53 $name"; done; done
[ "$#" -eq 0 ] || perl -e "$USE_SERVICES" @records $seconds "$@"

# resolvers LABEL FILE
resolvers() {
  [ -f "$2" ] && [ -r "$2" ] || return 1
  echo "@resolvers $1"
  while read -r key value _ || [ -n "$key" ]; do [ "$key" != nameserver ] || echo "$value"; done < "$2"
}
for pod in $pods; do
  uid=${pod%=*}
  # The systemd cgroup driver writes underscores in a UID.
  # shellcheck disable=SC2013 # paths without spaces
  for file in $(grep -ls "pod${uid%%-*}.*${uid##*-}" /proc/[0-9]*/cgroup); do
    # shellcheck disable=SC3013 # dash and busybox have -ef
    [ "${file%cgroup}ns/mnt" -ef /proc/self/ns/mnt ] || ! resolvers "$uid" "${file%cgroup}root/etc/resolv.conf" || break
  done
done
[ -z "$pods" ] || { kubelet_setting resolv-conf resolvConf /etc/resolv.conf && resolvers "machine $words" "$words"; }
echo @end
