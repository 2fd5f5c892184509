# shellcheck shell=sh
. lib/unmount.sh

# remove_cilium: what its agent has put into the kernel works without it, and would go on answering for the cluster's
# addresses. Does what `cilium-dbg post-uninstall-cleanup` does, and removes rules and routes. The agent must not run.
remove_cilium() {
  [ -e /run/cilium ] || return 0
  for link in /sys/class/net/*; do
    link=${link##*/}
    case $link in
      cilium_*|lxc_health|lxc????????????) ip link delete "$link" 2>/dev/null ;;
      *)
        for hook in ingress egress; do
          if tc filter show dev "$link" $hook 2>/dev/null | grep -q ' cil_'; then tc filter delete dev "$link" $hook; fi
        done ;;
    esac
  done
  # Programs stay attached to interfaces and control groups as long as these files exist.
  delete_trees /sys/fs/bpf/cilium /sys/fs/bpf/tc/globals/cilium_* || return
  for tables in iptables ip6tables; do
    command -v $tables-save >/dev/null || continue
    $tables-save 2>/dev/null | grep -q CILIUM_ || continue
    $tables-save | grep -v CILIUM_ | $tables-restore
  done
  if command -v ipset >/dev/null; then
    for set in $(ipset list -n | grep '^cilium_'); do ipset destroy "$set"; done
  fi
  # Cilium moves the `lookup local` rule to priority 100 to make room for its proxy rules. Move it back.
  if ip rule show priority 100 | grep -q 'lookup local'; then
    ip rule add priority 0 lookup local 2>/dev/null
    ip rule delete priority 100
  fi
  for table in 2004 2005; do
    ip rule delete table $table 2>/dev/null
    ip route flush table $table 2>/dev/null
  done
  # The kernel itself makes no routes through other machines.
  ip route show proto kernel | grep ' via ' | while read -r subnet _; do ip route delete "$subnet" proto kernel; done
  unmount_in /run/cilium
  delete_trees /run/cilium "$CILIUM_CONFLIST_PATH" /opt/cni/bin/cilium-cni
}
