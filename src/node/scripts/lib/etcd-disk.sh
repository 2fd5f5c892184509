# True if etcd's directory is empty, and belongs on a disk that /etc/fstab lists and that is not mounted.
is_etcd_disk_away() {
  [ ! -d "$ETCD_DATA_DIR/member/wal" ] || return 1
  if [ -L "$ETCD_DATA_DIR" ] && [ ! -e "$ETCD_DATA_DIR" ]; then return 0; fi
  [ -r /etc/fstab ] || return 1
  etcd_directory=$ETCD_DATA_DIR
  [ ! -L "$ETCD_DATA_DIR" ] || etcd_directory=$(realpath "$ETCD_DATA_DIR")
  while read -r device target _; do
    case $device:$target in '#'* | *:/ | *:) continue ;; esac
    case $etcd_directory/ in "${target%/}"/*) mountpoint -q "$target" || return 0 ;; esac
  done < /etc/fstab
  return 1
}
