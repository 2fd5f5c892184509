#!/bin/sh
# Does what `kubeadm reset` does, and removes all that quorate has put on a machine: units, files, certificates, keys,
# data. Packages of the distribution and backups stay. Safe to run again, also on a machine that was only half made.
# Arguments: the cluster's name, `foreign` where another cluster's data may go, and what stays in /var/lib/quorate.
# Exits with 46, and names the other cluster, when the machine is not this one's; then nothing has changed.
set -u
. lib/flannel-address.sh
. lib/foreign.sh
. lib/kernel.sh
. lib/programs.sh
. lib/remove-cilium.sh
. lib/stand-ins.sh

# Each distribution's uninstaller goes first: it knows its mounts and processes best.
remove_foreign() {
  for uninstall in k3s-uninstall.sh k3s-agent-uninstall.sh rke2-uninstall.sh; do
    if command -v "$uninstall" >/dev/null; then "$uninstall"; fi
  done
  if command -v k0s >/dev/null; then k0s stop; k0s reset; fi
  if command -v kubeadm >/dev/null; then timeout $((120 * TIME_FACTOR)) kubeadm reset --force; fi
  for snap in microk8s k8s; do
    if [ -e "/var/snap/$snap" ]; then snap remove --purge "$snap"; fi
  done
  for unit in k3s k3s-agent rke2-server rke2-agent k0scontroller k0sworker kubelet etcd; do
    systemctl disable --now "$unit" 2>/dev/null
  done
  unmount '^/var/lib/(rancher|k0s|kubelet)/|^/run/(k3s|k0s|netns)/'
  echo "$left_by_others" | while read -r _ patterns; do
    # shellcheck disable=SC2086 # the patterns expand here
    case $patterns in ''|/var/snap/*) ;; *) rm -rf $patterns ;; esac
  done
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
# unmount PATTERN: the deepest first.
unmount() {
  awk -v pattern="$1" '$2 ~ pattern { print $2 }' /proc/mounts | sort -r |
    while read -r path; do umount -l "$path" 2>/dev/null; done
}
# Containers and local machines have PID namespaces of their own.
own() { "$@" --ns 1 --nslist pid; }

cluster=
[ ! -f "$CLUSTER_PATH" ] || read -r cluster < "$CLUSTER_PATH"
if [ "$2" != foreign ]; then
  if [ -n "$cluster" ] && [ "$cluster" != "$1" ]; then echo "cluster $cluster ($CLUSTER_PATH)"; exit 46; fi
  if [ -n "$(foreign)" ]; then foreign | awk -F '\t' '{ print $2 " (" $3 ")" }'; exit 46; fi
  # Without a mark nothing here is quorate's: containers and a containerd may belong to others.
  if [ ! -e "$CLUSTER_PATH" ] && [ ! -e "$BINARIES_STAMP" ]; then exit 0; fi
elif [ -n "$(foreign)" ]; then
  remove_foreign
fi

end_stand_ins
export SYSTEMCTL_SKIP_SYSV=1
# The last ones are of other versions of quorate.
for unit in $UNITS $(cd "$UNITS_DIR" && ls -d quorate-* 2>/dev/null); do
  [ -e "$UNITS_DIR/$unit" ] || [ -e "$UNITS_DIR/$unit.d/10-quorate.conf" ] || continue
  systemctl disable --now --no-reload "$unit" 2>/dev/null
done
# Docker and others have containers in namespaces of their own, in the same containerd.
others=
if [ -S /run/containerd/containerd.sock ] && command -v ctr >/dev/null; then
  for task in $(ctr -n k8s.io tasks ls -q 2>/dev/null); do ctr -n k8s.io tasks kill -s KILL "$task" 2>/dev/null; done
  for namespace in $(ctr namespaces ls -q 2>/dev/null); do
    [ "$namespace" = k8s.io ] || others="$others$(ctr -n "$namespace" containers ls -q 2>/dev/null)"
  done
  if [ -n "$others" ]; then
    for task in $(ctr -n k8s.io tasks ls -q); do ctr -n k8s.io tasks delete --force "$task"; done
    for container in $(ctr -n k8s.io containers ls -q); do ctr -n k8s.io containers delete "$container"; done
    for image in $(ctr -n k8s.io images ls -q); do ctr -n k8s.io images delete --sync "$image"; done
  fi >/dev/null 2>&1
fi
systemctl disable --now containerd 2>/dev/null
own pkill -KILL -f '[c]ontainerd-shim.* -namespace k8s.io ' 2>/dev/null
unmount '^/var/lib/kubelet|^/run/containerd|^/run/netns/cni'
rm -f /run/netns/cni-*
for table in 'inet quorate' 'ip quorate_masquerade' 'ip kube-proxy' 'ip6 kube-proxy' 'ip flannel-ipv4' \
  'ip6 flannel-ipv6' 'ip cni_hostport'; do
  # shellcheck disable=SC2086 # two words
  nft delete table $table 2>/dev/null
done
# Of the kubelet, and of kube-proxy in iptables mode.
drop_rules KUBE-
for link in cni0 flannel.1; do ip link delete "$link" 2>/dev/null; done
drop_flannel_address
remove_cilium

echo "$COMPONENT_PATHS" | while read -r paths; do
  # A load balancer comes from a package. Only one that quorate has set up loses its configuration.
  for path in $paths; do
    case $path in */10-quorate.conf) [ -e "$path" ] || paths= ;; esac
  done
  # shellcheck disable=SC2086 # a list
  rm -rf $paths
done
rm -rf "$UNITS_DIR"/quorate-* "$UNITS_DIR"/*.wants/quorate-* "$SCRIPTS_DIR"
rm -rf /run/quorate/candidates /run/quorate/operator.*
rmdir "$UNITS_DIR"/*.service.d 2>/dev/null
for path in $DATA_PATHS; do
  [ "$path" != /var/lib/containerd ] || [ -z "$others" ] || continue
  # It may be a disk of its own.
  if [ -d "$path" ]; then
    find "$path/" -mindepth 1 -xdev ! -path "$path/lost+found" -delete 2>/dev/null
    rmdir "$path" 2>/dev/null
  else
    rm -f "$path"
  fi
done
restore_settings "$FORMER_SETTINGS_PATH"
if [ -d /var/lib/quorate ]; then
  kept=" $3 "
  # Beside journals, drills are reports; on other machines they are faults.
  [ ! -d /var/lib/quorate/runs ] || kept="$kept drills "
  find /var/lib/quorate -mindepth 1 -maxdepth 1 | while IFS= read -r path; do
    case $kept in *" ${path##*/} "*) ;; *) rm -rf "$path" ;; esac
  done
fi
installed_programs | while IFS= read -r path; do rm -f "$path"; done
# The kubelet and containerd have made these.
systemctl stop kubepods.slice 2>/dev/null
if [ -e /etc/systemd/logind.conf.d/99-kubelet.conf ]; then
  rm -f /etc/systemd/logind.conf.d/99-kubelet.conf
  systemctl kill --signal=HUP systemd-logind.service
fi
for path in /etc/systemd/logind.conf.d /etc/cni /opt/cni /opt/containerd /usr/libexec/kubernetes /var/log/kubernetes; do
  [ ! -d $path ] || find $path -xdev -type d -empty -delete
done
# Backups put their metrics there, for a node exporter of Debian's that may not be installed.
dpkg-query --search "$TEXTFILE_METRICS_DIR" >/dev/null 2>&1 ||
  rmdir "$TEXTFILE_METRICS_DIR" "${TEXTFILE_METRICS_DIR%/*}" 2>/dev/null
systemctl daemon-reload
# The owner's containerd, where a package has one.
[ -z "$others" ] || systemctl enable --now containerd 2>/dev/null

for program in etcd kube-apiserver kubelet; do
  if own pgrep -x "$program" >/dev/null; then echo "$program still runs" >&2; exit 1; fi
done
if [ -e /etc/kubernetes ] || [ -e /var/lib/etcd/member ]; then echo 'files of the cluster are left' >&2; exit 1; fi
# Last, so that a wipe that was killed can run again.
rm -rf "$(dirname "$CLUSTER_PATH")" "$(dirname "$BINARIES_STAMP")"
left=$(foreign)
if [ -n "$left" ]; then echo "the other cluster is not gone: $left" >&2; exit 1; fi
