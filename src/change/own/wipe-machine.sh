# name: wipe-machine
# Does what `kubeadm reset` does, and removes all that quorate has put on a machine: units, files, certificates, keys,
# data. Packages of the distribution and backups stay. Safe to run again, also on a machine that was only partly set up.
# Arguments: the cluster's name, `foreign` where another cluster's data may go, and the directory of backups.
# Exits with 46, and names the other cluster, when the machine belongs to it; then nothing has changed.
# Exits with 47, and says why, when deleting is not safe; the cluster's services may be stopped, but its data stays.
backups=$3
# Docker and others have containers in namespaces of their own, in the same containerd.
others=
. lib/cluster-paths.sh
. lib/etcd-disk.sh
. lib/flannel-address.sh
. lib/foreign.sh
. lib/host-settings.sh
. lib/kernel.sh
. lib/moved-peers.sh
. lib/programs.sh
. lib/remove-cilium.sh
. lib/stand-ins.sh
. lib/unmount.sh

refuse() {
  [ $# = 0 ] || echo "$1" >&2
  [ -z "$others" ] || systemctl enable --now containerd 2>/dev/null
  exit 47
}

# Uninstall scripts stop their own processes best, but delete through mounts. So unmount pod volumes first.
remove_foreign() {
  for unit in k3s k3s-agent rke2-server rke2-agent k0scontroller k0sworker kubelet etcd; do
    systemctl disable --now "$unit" 2>/dev/null
  done
  volumes=$(ours /var/lib/kubelet /var/lib/k0s/kubelet)
  on_lines unmount_in "$volumes"
  on_lines can_delete "$volumes" || refuse
  for uninstall in k3s-uninstall.sh k3s-agent-uninstall.sh rke2-uninstall.sh; do
    if command -v "$uninstall" >/dev/null; then "$uninstall"; fi
  done
  if command -v k0s >/dev/null; then k0s stop; k0s reset; fi
  # kubeadm follows these paths and empties their targets.
  if command -v kubeadm >/dev/null && ! may_be_shared /var/lib/kubelet && ! may_be_shared "$ETCD_DATA_DIR"; then
    timeout $((120 * TIME_FACTOR)) kubeadm reset --force
  fi
  for snap in microk8s k8s; do
    if [ -e "/var/snap/$snap" ]; then snap remove --purge "$snap"; fi
  done
  unmount_in /var/lib/rancher/k3s/* /var/lib/rancher/rke2/* /var/lib/k0s/* /run/k3s/* /run/k0s/*
  left=$(echo "$left_by_others" | while read -r _ patterns; do
    # shellcheck disable=SC2086 # the patterns expand here
    case $patterns in ''|/var/snap/*) ;; *) printf '%s\n' $patterns ;; esac
  done)
  on_lines delete_trees "$left" || refuse
  # Rules that kube-proxy and pod networks leave behind would answer for the new cluster's addresses.
  drop_rules 'KUBE-|CNI-|cali-|CILIUM_|FLANNEL'
  for link in kube-ipvs0 cilium_vxlan cilium_host vxlan.calico tunl0 nodelocaldns; do
    ip link delete "$link" 2>/dev/null
  done
}
# drop_rules PATTERN: rules and chains of iptables, and the tables that only they needed.
drop_rules() {
  for family in ip ip6; do
    rules=$(${family}tables-save 2>/dev/null) || continue
    tables=$(echo "$rules" | awk -v pattern="$1" '/^\*/ { table = substr($0, 2) } $0 ~ pattern && !seen[table]++ { print table }')
    [ -n "$tables" ] || continue
    echo "$rules" | grep -Ev "$1" | ${family}tables-restore
    for table in $tables; do
      rest=$(nft list table $family "$table" 2>/dev/null) || continue
      echo "$rest" | grep -qEv '^\s*(table |chain |type .* policy accept;$|}$|#|$)' || nft delete table $family "$table"
    done
  done
}
# Containers and local machines have PID namespaces of their own.
own() { "$@" --ns 1 --nslist pid; }
# still_running: names what could still write to the cluster's directories.
still_running() {
  for unit in $stopped; do
    if systemctl is-active --quiet "$unit"; then echo "$unit"; fi
  done
  for program in etcd kube-apiserver kubelet; do
    if own pgrep -x "$program" >/dev/null; then echo "$program"; fi
  done
  grep -ls '^[^:]*:[^:]*:/kubepods' /proc/[0-9]*/cgroup | awk -F / '{ print "process " $(NF - 1) " of a pod" }'
}

cluster=
[ ! -f "$CLUSTER_PATH" ] || read -r cluster < "$CLUSTER_PATH"
if [ "$2" != foreign ]; then
  if [ -n "$cluster" ] && [ "$cluster" != "$1" ]; then echo "cluster $cluster ($CLUSTER_PATH)"; exit 46; fi
  if [ -n "$(foreign)" ]; then foreign | awk -F '\t' '{ print $2 " (" $3 ")" }'; exit 46; fi
  # Without quorate's marker file, nothing here is quorate's: containers and a containerd may belong to others.
  if [ ! -e "$CLUSTER_PATH" ] && [ ! -e "$BINARIES_STAMP" ]; then
    # Host files are written before the marker.
    restore_originals
    exit
  fi
elif [ -n "$(foreign)" ]; then
  remove_foreign
fi

# The data of a disk that is not mounted would outlive the wipe, and return with the disk.
if [ -e "$FORMED_PATH" ] && is_etcd_disk_away; then
  refuse "the disk of $ETCD_DATA_DIR is not mounted; if it is lost, remove its line from /etc/fstab, or the link to it"
fi
end_stand_ins || refuse
stopped=
export SYSTEMCTL_SKIP_SYSV=1
# quorate-* also matches units of other quorate versions.
for unit in $UNITS $(cd "$UNITS_DIR" && ls -d quorate-* 2>/dev/null); do
  [ -e "$UNITS_DIR/$unit" ] || [ -e "$UNITS_DIR/$unit.d/10-quorate.conf" ] || continue
  systemctl disable --now --no-reload "$unit" 2>/dev/null
  stopped="$stopped $unit"
done
if [ -S "$CONTAINERD_SOCKET" ] && namespaces=$(ctr namespaces ls -q 2>/dev/null); then
  for task in $(ctr -n k8s.io tasks ls -q 2>/dev/null); do ctr -n k8s.io tasks kill -s KILL "$task" 2>/dev/null; done
  for namespace in $namespaces; do
    [ "$namespace" != k8s.io ] || continue
    others=$others$({ ctr -n "$namespace" containers ls -q && ctr -n "$namespace" images ls -q || echo unknown; } 2>/dev/null)
  done
  if [ -n "$others" ]; then
    for task in $(ctr -n k8s.io tasks ls -q); do ctr -n k8s.io tasks delete --force "$task"; done
    for container in $(ctr -n k8s.io containers ls -q); do ctr -n k8s.io containers delete "$container"; done
    for image in $(ctr -n k8s.io images ls -q); do ctr -n k8s.io images delete --sync "$image"; done
  fi >/dev/null 2>&1
else
  # containerd does not respond, so check its directories instead.
  for path in /var/lib/containerd/io.containerd.runtime.v2.task/* /var/lib/docker; do
    [ ! -d "$path" ] || [ "${path##*/}" = k8s.io ] || others=yes
  done
fi
systemctl disable --now containerd 2>/dev/null
[ -n "$others" ] || stopped="$stopped containerd.service"
own pkill -KILL -f '[c]ontainerd-shim.* -namespace k8s.io ' 2>/dev/null
# Containers outlive a containerd that has crashed.
systemctl kill --signal=KILL kubepods.slice 2>/dev/null
for _ in $(seq $((10 * TIME_FACTOR))); do
  running=$(still_running)
  [ -n "$running" ] || break
  sleep 1
done
[ -z "$running" ] || refuse "$(echo "$running" | sed 's/$/ is still running/')"

on_lines unmount_in "$(ours /var/lib/kubelet)"
unmount_in /run/containerd/*/k8s.io /run/containerd/*.cri /run/containerd/*.shim /run/netns/cni-*
directories=
for path in $DATA_PATHS; do
  [ "$path" = /var/lib/containerd ] && [ -n "$others" ] || directories="$directories $path"
done
# shellcheck disable=SC2086 # a list
data=$([ ! -L "$ETCD_DATA_DIR/member" ] || ours "$ETCD_DATA_DIR/member"; ours $directories)
files=$(component_paths; state_paths)
on_lines can_delete "$data
$files" || refuse

rm -f /run/netns/cni-*
for table in 'inet quorate' 'ip quorate_masquerade' 'ip kube-proxy' 'ip6 kube-proxy' 'ip flannel-ipv4' \
  'ip6 flannel-ipv6' 'ip cni_hostport' 'ip6 cni_hostport' 'ip6 quorate_masquerade' 'inet quorate_retry'; do
  # shellcheck disable=SC2086 # two words
  nft delete table $table 2>/dev/null
done
end_peer_redirects 2>/dev/null
# Rules of the kubelet, and of kube-proxy in iptables mode.
drop_rules KUBE-
for link in cni0 flannel.1 flannel-v6.1; do ip link delete "$link" 2>/dev/null; done
drop_flannel_address
remove_cilium || refuse
# Only now: without its profile, a container that still runs would be unconfined.
[ ! -x "$APPARMOR_SCRIPT_PATH" ] || "$APPARMOR_SCRIPT_PATH" unload
restore_originals
# shellcheck disable=SC2181 # a condition would switch off its `set -e`
[ $? = 0 ] || exit 1
restore_settings "$FORMER_SETTINGS_PATH"

# The data goes first: the files include the mark that this machine's etcd member has had data.
on_lines delete_trees "$data" || exit 1
on_lines delete_trees "$files" || exit 1
rmdir "$UNITS_DIR"/*.service.d 2>/dev/null
installed_programs | while IFS= read -r path; do rm -f "$path"; done
# The kubelet and containerd have made these.
systemctl stop kubepods.slice 2>/dev/null
if [ -e /etc/systemd/logind.conf.d/99-kubelet.conf ]; then
  rm -f /etc/systemd/logind.conf.d/99-kubelet.conf
  systemctl kill --signal=HUP systemd-logind.service
fi
for path in /etc/systemd/logind.conf.d /etc/cni /opt/cni /opt/containerd /usr/libexec/kubernetes /var/log/kubernetes; do
  [ ! -d $path ] || [ -n "$(mounts_in $path)" ] || find $path -xdev -type d -empty -delete
done
# Backups put their metrics there, for a node exporter of Debian's that may not be installed.
dpkg-query --search "$TEXTFILE_METRICS_DIR" >/dev/null 2>&1 ||
  rmdir "$TEXTFILE_METRICS_DIR" "${TEXTFILE_METRICS_DIR%/*}" 2>/dev/null
systemctl daemon-reload
# The user's own containerd, if a package installed one.
[ -z "$others" ] || systemctl enable --now containerd 2>/dev/null

if [ -n "$(ours /etc/kubernetes "$ETCD_DATA_DIR")" ]; then echo 'some cluster files could not be removed' >&2; exit 1; fi
# Last, so that a wipe that was killed can run again.
on_lines delete_trees "$(ours "${CLUSTER_PATH%/*}" "${BINARIES_STAMP%/*}")" || exit 1
rm -f "$BINARIES_STAMP"
prune_known /var/lib/quorate "${CLUSTER_PATH%/*}"
# shellcheck disable=SC2086 # a list
report_kept $directories /etc/kubernetes
left=$(foreign)
if [ -n "$left" ]; then echo "the other cluster was not fully removed: $left" >&2; exit 1; fi
