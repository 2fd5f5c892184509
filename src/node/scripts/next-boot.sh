#!/bin/sh
# Prints what a machine will boot with, as records `boot KIND …` separated by tabs (next-boot.ts reads them).
export LC_ALL=C
. lib/reboot.sh

say() { printf 'boot\t%s\t%s\n' "$1" "${2-}"; }
# lines KIND PATTERN FILE...: the lines that match, with file and line number.
lines() {
  kind=$1 pattern=$2
  shift 2
  for file; do
    shift
    [ -f "$file" ] && set -- "$@" "$file"
  done
  awk -v kind="$kind" -v pattern="$pattern" \
    '$0 ~ pattern { $1 = $1; print "boot\t" kind "\t" FILENAME "\t" FNR "\t" $0 }' "$@" < /dev/null || exit
}
# configured KIND PATTERN: the same for KIND.d, where a file hides those of its name in later directories.
configured() {
  names=/
  for file in "/etc/$1.d"/*.conf "/run/$1.d"/*.conf "/usr/local/lib/$1.d"/*.conf "/usr/lib/$1.d"/*.conf; do
    case $names in */"${file##*/}"/*) continue ;; esac
    names=$names${file##*/}/
    set -- "$@" "$file"
  done
  lines "$@"
}
is_stopped() { systemctl -q is-enabled "$1" && ! systemctl -q is-active "$1"; }

ASSIGNMENT='^[^#;]*='
configured sysctl "$ASSIGNMENT"
lines sysctl "$ASSIGNMENT" /etc/sysctl.conf
configured modprobe '^[ \t]*(blacklist|install)[ \t]'
lines fstab '^[ \t]*[^# \t]' /etc/fstab
lines unit '^(Where|What)=' /etc/systemd/system/*.wants/*.mount /etc/systemd/system/*.requires/*.mount \
  /run/systemd/generator.late/*.mount /etc/systemd/system/*.wants/*.swap
lines mount . /proc/self/mountinfo | grep -vE '/pods/| /(proc|sys|run/netns|run/containerd)/'
[ -e /run/systemd/container ] && say container
for device in /dev/disk/by-uuid/* /dev/disk/by-partuuid/* /dev/disk/by-label/*; do
  [ -e "$device" ] && say device "$device"
done
[ -f /etc/fstab ] && while read -r device _; do
  case $device in /dev/*) [ -e "$device" ] && say device "$device" ;; esac
done < /etc/fstab

if grep -qsi '^ENABLED=yes' /etc/ufw/ufw.conf; then
  lines sysctl "$ASSIGNMENT" /etc/ufw/sysctl.conf
  # `ufw enable` loads the rules without starting the unit.
  is_stopped ufw.service && ufw status | grep -q inactive && say firewall ufw.service
fi
[ -d /etc/firewalld ] && is_stopped firewalld.service && say firewall firewalld.service
grep -qsE '^[^#]*(DROP|REJECT)' /etc/iptables/rules.v4 && is_stopped netfilter-persistent.service &&
  say firewall netfilter-persistent.service
if grep -qsE '^[^#]*(drop|reject|include)' /etc/nftables.conf && systemctl -q is-enabled nftables.service; then
  # The unit stays active after `nft flush ruleset`.
  if ! systemctl -q is-active nftables.service ||
    { grep -q '^[^#]*policy drop' /etc/nftables.conf && ! nft list chains | grep -q 'policy drop'; }; then
    say firewall nftables.service
  fi
fi
reason=$(reboot_reason)
[ -z "$reason" ] || say required "$reason"
apt-config shell on Unattended-Upgrade::Automatic-Reboot/b | grep -q true && say unattended
say complete
