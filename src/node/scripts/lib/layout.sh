# shellcheck shell=sh
# Where a machine's Kubernetes and etcd are: read from processes, or from manifests and units while they are down.
# $layout has flags, which can hold secrets: never log it.
. lib/own-processes.sh

# layout_sources ROOT: the input of layout.awk.
layout_sources() {
  for comm in "$1"/proc/[0-9]*/comm; do
    read -r program < "$comm" || continue
    case $program in
      kubelet | etcd | kube-apiserver | kube-scheduler) ;;
      # The kernel cuts names after 15 characters.
      kube-controller) program=kube-controller-manager ;;
      *) continue ;;
    esac
    process=${comm%/comm}
    ! is_own_process "$program" "${process##*/}" "$1" || printf 'process\t%s\t%s\n' "$program" "${process##*/}"
  done 2>/dev/null
  for unit in kubelet etcd etcd-member; do
    for place in /lib /usr/lib /usr/local/lib /etc; do
      place=$1$place/systemd/system/$unit.service
      for file in "$place" "$place".d/*.conf; do
        [ ! -f "$file" ] || printf 'unit\t%s\t%s\t%s\n' "${unit%-member}" "$unit.service" "${file#"$1"}"
      done
    done
  done
}

# discover_layout [ROOT]: sets $layout to records separated by tabs, which node/layout.ts describes.
# shellcheck disable=SC2120 # only tests give a root
discover_layout() { layout=$(layout_sources "${1-}" | awk -v root="${1-}" "$LAYOUT_AWK"); }

# layout_records KIND: the fields of these records. KIND is value, component, flag, file, pod or stray.
layout_records() { printf '%s\n' "${layout-}" | sed -n "s/^layout	$1	//p"; }

# layout_value KEY [DEFAULT]: such as node.name, manifests, ca, api.port, member.name, member.data or member.url.
layout_value() (
  all=${layout-}
  rest=${all#*"layout	value	$1	"}
  if [ "$rest" = "$all" ]; then printf '%s\n' "${2-}"; else printf '%s\n' "${rest%%
*}"; fi
)

# layout_flag COMPONENT NAME: the flag's last value.
layout_flag() { layout_records "flag	$1	$2" | tail -n 1; }

# layout_pid COMPONENT: nothing while it is down.
layout_pid() { layout_records "component	$1" | cut -f 1; }

# layout_files: the existing files and directories that units and flags name, and that those files name.
layout_files() { layout_records file | awk -F '\t' '$2 != "missing" { print $1 }'; }

# is_built_by_quorate: its paths and ports are constants then.
is_built_by_quorate() { [ -e "$CLUSTER_PATH" ] || [ -e "$BINARIES_STAMP" ]; }

# etcd_program NAME: the path of etcdctl or etcdutl. kubeadm's hosts have them only in the image of etcd.
etcd_program() (
  process=$(layout_pid etcd)
  for path in "$TOOLS_DIR/$1" "${process:+/proc/$process/root/usr/local/bin/$1}" "$(command -v "$1")" "/opt/bin/$1"; do
    [ ! -x "$path" ] || { echo "$path"; return; }
  done
  echo "$1 is not installed" >&2
  return 127
)

# run_etcdctl ARGUMENT...: with the machine's own member, or its API server's first, unless --endpoints=URL is given.
run_etcdctl() (
  unset ETCDCTL_ENDPOINTS ETCDCTL_CACERT ETCDCTL_CERT ETCDCTL_KEY
  if is_built_by_quorate; then
    program=etcdctl url=https://127.0.0.1:2379 ca=/etc/kubernetes/pki/etcd/ca.crt
    certificate=${ca%/*}/healthcheck-client.crt key=${ca%/*}/healthcheck-client.key
  else
    [ -n "${layout-}" ] || discover_layout
    url=$(layout_value member.url) ca=$(layout_value member.ca)
    certificate=$(layout_value member.certificate) key=$(layout_value member.key)
    program=$(etcd_program etcdctl) || exit
  fi
  case " $* " in
    *' --endpoints='*) ;;
    *)
      [ -n "$url" ] || { echo 'this machine has no etcd member' >&2; exit 1; }
      set -- "--endpoints=$url" "$@" ;;
  esac
  exec "$program" ${ca:+"--cacert=$ca"} ${key:+"--cert=$certificate" "--key=$key"} \
    --dial-timeout=$((2 * TIME_FACTOR))s --command-timeout=$((5 * TIME_FACTOR))s "$@"
)

# layout_program NAME [PATH]: prints `layout program NAME PATH MANAGER PACKAGE VERSION HOLD`, separated by tabs.
layout_program() {
  for path in "${2-}" "/usr/local/bin/$1" "/usr/bin/$1" "/opt/bin/$1" "/usr/local/sbin/$1" ''; do
    case $path in /*) [ ! -x "$path" ] || break ;; esac
  done
  [ -n "$path" ] || return 0
  package=
  if [ -f "/var/lib/dpkg/info/$1.list" ] && grep -qxF -e "$path" -e "/usr$path" "/var/lib/dpkg/info/$1.list"; then
    package=$(dpkg-query -W -f='dpkg\t${Package}\t${Version}\t${db:Status-Want}' "$1")
  elif command -v rpm >/dev/null; then
    package=$(rpm -qf --qf 'rpm\t%{NAME}\t%{VERSION}-%{RELEASE}' "$path" 2>/dev/null) || package=
  fi
  printf 'layout\tprogram\t%s\t%s\t%s\n' "$1" "$path" "$package"
}

# print_layout: all records, for facts.sh.
print_layout() {
  printf '%s\n' "$layout"
  for file in /etc/kubernetes/super-admin.conf /etc/kubernetes/admin.conf; do
    [ ! -s $file ] || printf 'layout\tadmin\t%s\n' $file
  done
  layout_program kubelet "$(layout_value node.program)"
  layout_program kubeadm
  layout_program kubectl
}
