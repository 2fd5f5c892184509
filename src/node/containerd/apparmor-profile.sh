#!/bin/sh
# Loads quorate's AppArmor profile for pods in place of containerd's, if this kernel stacks profiles. Running
# containers get it too. The check runs at each boot, because an update of the kernel can bring the fault.
# Argument: load or unload.
set -eu
PATH=$PATH:/usr/sbin:/sbin

stacks_profiles() {
  # Without these, containerd uses no profile.
  [ -d /sys/kernel/security/apparmor ] && command -v apparmor_parser >/dev/null || return 1
  grep -qsx 1 /proc/sys/kernel/apparmor_restrict_unprivileged_unconfined || return 1
  # The first kernel with reports of the fault.
  dpkg --compare-versions "$(uname -r | cut -d . -f 1,2)" ge 6.17
}

case $1 in
  load)
    stacks_profiles || exit 0
    apparmor_parser --skip-cache --replace "$PROFILE_PATH"
    : > "$LOADED_MARK" ;;
  unload)
    [ -e "$LOADED_MARK" ] || exit 0
    apparmor_parser --skip-cache --remove "$PROFILE_PATH"
    rm "$LOADED_MARK" ;;
esac
