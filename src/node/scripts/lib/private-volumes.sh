# shellcheck shell=sh
# A volume is open to every user, because pods have any user ID. So its parent directory keeps the host's users out.
# The provisioner's helper pod runs these functions too, in BusyBox.

is_system_directory() {
  case $1 in
    /home | /media | /mnt | /opt | /root | /run | /srv | /tmp | /usr | /usr/local | /var) return 0 ;;
    /var/cache | /var/lib | /var/local | /var/opt | /var/tmp | /dev/shm) return 0 ;;
  esac
  return 1
}

# may_close DIRECTORY: root's own, and no directory of the system, also behind a link or a bind mount.
may_close() {
  real=$(readlink -f "$1") && [ "$real" != / ] && [ -w "$real" ] && [ "$(stat -c %u "$real")" = 0 ] || return 1
  ! is_system_directory "$real" || return 1
  while read -r _ _ _ source target _; do
    if [ "$target" = "$real" ] && is_system_directory "$source"; then return 1; fi
  done < /proc/self/mountinfo
}

# has_only_volumes DIRECTORY VOLUME...: the volumes are paths, whose names may follow any pattern.
has_only_volumes() {
  parent=$1
  shift
  for entry in "$parent"/* "$parent"/.[!.]* "$parent"/..?*; do
    [ -e "$entry" ] || continue
    case ${entry##*/} in pvc-*_*_* | lost+found | "$KEPT_DIR_NAME") continue ;; esac
    for volume; do [ "$volume" != "$entry" ] || continue 2; done
    return 1
  done
}
