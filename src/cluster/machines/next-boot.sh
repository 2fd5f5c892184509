#!/bin/sh
# Prints what a machine will boot with, as records `boot KIND …` separated by tabs (next-boot.ts reads them).
export LC_ALL=C
. lib/reboot.sh

say() { printf 'boot\t%s\t%s\n' "$1" "${2-}"; }
# has FILE GREP_ARGUMENT...
has() { file=$1 && shift && [ -f "$file" ] && grep -qsE "$@" "$file"; }
is_stopped() { systemctl -q is-enabled "$1" && ! systemctl -q is-active "$1"; }
ufw=
has /etc/ufw/ufw.conf -i '^ENABLED=yes' && ufw=yes

# The arguments of awk: `kind=KIND`, then the existing files of that kind.
set --
for kind in sysctl modprobe; do
  names=/
  for file in "/etc/$kind.d"/*.conf "/run/$kind.d"/*.conf "/usr/local/lib/$kind.d"/*.conf "/usr/lib/$kind.d"/*.conf; do
    # A file hides those of its name in later directories.
    case $names in */"${file##*/}"/*) continue ;; esac
    names=$names${file##*/}/
    [ -f "$file" ] && set -- "$@" "kind=$kind" "$file"
  done
done
for word in kind=sysctl /etc/sysctl.conf ${ufw:+"/etc/ufw/sysctl.conf"} kind=fstab /etc/fstab \
  kind=unit /etc/systemd/system/*.wants/*.mount /etc/systemd/system/*.requires/*.mount \
  /run/systemd/generator.late/*.mount /etc/systemd/system/*.wants/*.swap kind=mount /proc/self/mountinfo; do
  case $word in /*) [ -f "$word" ] || continue ;; esac
  set -- "$@" "$word"
done
awk 'kind == "sysctl" && /^[^#;]*=/ ||
  kind == "modprobe" && /^[ \t]*(blacklist|install)[ \t]/ ||
  kind == "fstab" && /^[ \t]*[^# \t]/ ||
  kind == "unit" && /^(Where|What)=/ ||
  kind == "mount" && $0 !~ "/pods/| /(proc|sys|run/netns|run/containerd)/" {
    $1 = $1; print "boot\t" kind "\t" FILENAME "\t" FNR "\t" $0
  }' "$@" < /dev/null || exit
[ -e /run/systemd/container ] && say container
for device in /dev/disk/by-uuid/* /dev/disk/by-partuuid/* /dev/disk/by-label/*; do
  [ -e "$device" ] && say device "$device"
done
[ -f /etc/fstab ] && while read -r device _; do
  case $device in /dev/*) [ -e "$device" ] && say device "$device" ;; esac
done < /etc/fstab

# `ufw enable` loads the rules without starting the unit.
[ -n "$ufw" ] && is_stopped ufw.service && ufw status | grep -q inactive && say firewall ufw.service
[ -d /etc/firewalld ] && is_stopped firewalld.service && say firewall firewalld.service
has /etc/iptables/rules.v4 '^[^#]*(DROP|REJECT)' && is_stopped netfilter-persistent.service &&
  say firewall netfilter-persistent.service
if has /etc/nftables.conf '^[^#]*(drop|reject|include)' && systemctl -q is-enabled nftables.service; then
  # The unit stays active after `nft flush ruleset`.
  if ! systemctl -q is-active nftables.service ||
    { has /etc/nftables.conf '^[^#]*policy drop' && ! nft list chains | grep -q 'policy drop'; }; then
    say firewall nftables.service
  fi
fi
reason=$(reboot_reason)
[ -z "$reason" ] || say required "$reason"
case $(apt-config shell on Unattended-Upgrade::Automatic-Reboot/b) in *true*) say unattended ;; esac
# A kubelet that fails to take its inhibitor lock logs one line, and never tries again.
logind() {
  timeout $((3 * TIME_FACTOR)) busctl "$1" org.freedesktop.login1 /org/freedesktop/login1 org.freedesktop.login1.Manager "$2"
} 2>/dev/null
case $(logind call ListInhibitors || echo "exit $?") in
  *'"shutdown" "kubelet"'*) delay=$(logind get-property InhibitDelayMaxUSec) && say inhibited "${delay#t }" ;;
  'exit 124') ;;
  *) say inhibited 0 ;;
esac
say complete
