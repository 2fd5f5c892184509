# reboot_reason: prints why the machine needs a reboot, or nothing.
reboot_reason() {
  if [ -e "$REBOOT_REQUIRED_PATH" ]; then
    packages=$(sort -u "$REBOOT_REQUIRED_PATH.pkgs" 2>/dev/null | head -n 5 | paste -sd ' ')
    echo "updates need a reboot${packages:+: $packages}"
    return
  fi
  # Debian writes that file only with unattended-upgrades. Versions are not compared: the owner may boot an older one.
  set -- "$BOOT_DIR"/vmlinu[xz]-*
  [ -e "$1" ] && [ ! -e /run/systemd/container ] || return 0
  while read -r key booted _; do [ "$key" != btime ] || break; done < /proc/stat
  kernel=$(find "$@" -newerct "@$booted" | sort -V | tail -n 1)
  [ -z "$kernel" ] || echo "Linux ${kernel##*/vmlinu[xz]-} was installed after the last boot"
}
