# name: disk-full
# The disk with etcd's data is full. The preparation moves the data to a small filesystem in a file, which the fault
# fills.
. lib/component.sh
. lib/delete.sh
. lib/member.sh

image=$ETCD_DATA_DIR.drill
# etcd allocates 64 MB of its log in advance, and again when those are full.
room_mb=200
# A crashing etcd frees 64 MB. This unwritten space keeps that below 10 %, so EtcdDiskNearlyFull still fires.
sparse_mb=700

# The loop devices of the image, and whether one of them is mounted over the data.
devices() { losetup -j "$image" | cut -d : -f 1; }
is_mounted() {
  top=$(findmnt -n -o SOURCE "$ETCD_DATA_DIR" | tail -n 1)
  [ -n "$top" ] && devices | grep -qxF "$top"
}

# free_device: an unused loop device. Without udev it has to create the device file, and notes that in $made.
device_file() { [ -e "$1" ] || { mknod "$@" && echo "$1" >>"$made"; }; }
free_device() {
  device_file /dev/loop-control c 10 237
  free=$(losetup -f) && device_file "$free" b 7 "${free#/dev/loop}" && echo "$free"
}

why_not() {
  used=$(du -sm "$ETCD_DATA_DIR" | cut -f 1)
  free=$(df --output=avail -B 1048576 "$ETCD_DATA_DIR" | tail -n 1)
  made=$(mktemp)
  if [ ! -e "$ETCD_MANIFEST" ]; then
    echo "etcd does not run as a static pod"
  elif ! command -v mkfs.ext4 >/dev/null; then
    echo "mkfs.ext4 is not installed"
  elif [ "$free" -le $((2 * (used + room_mb))) ]; then
    echo "not enough disk space for a second copy of etcd's data"
  elif [ ! -b "$(free_device 2>/dev/null)" ]; then
    echo "no loop devices"
  fi
  xargs rm -f <"$made"
  rm "$made"
}

prepare() {
  truncate -s $(($(du -sm "$ETCD_DATA_DIR" | cut -f 1) + room_mb + sparse_mb))M "$image"
  mkfs.ext4 -q -m 0 -F "$image"
  made=$FAULT_DIR/made
  device=$(free_device)
  losetup "$device" "$image"
  mkdir -p "$FAULT_DIR/new"
  mount "$device" "$FAULT_DIR/new"
  stop_member
  cp -a "$ETCD_DATA_DIR/member" "$FAULT_DIR/new/"
  chown --reference="$ETCD_DATA_DIR" "$FAULT_DIR/new"
  chmod --reference="$ETCD_DATA_DIR" "$FAULT_DIR/new"
  umount "$FAULT_DIR/new"
  # From here on the copy is the data, and etcd must never run with the original again. While the copy is not mounted, a
  # file in place of the directory keeps etcd from starting.
  mv "$ETCD_DATA_DIR/member" "$FAULT_DIR/before"
  : >"$ETCD_DATA_DIR/member"
  mount "$device" "$ETCD_DATA_DIR"
  delete_trees "$FAULT_DIR/before"
  start_member
  for _ in $(seq $((600 * TIME_FACTOR))); do
    [ -z "$(pids)" ] || return 0
    sleep 0.1
  done
  echo "etcd did not start" >&2
  return 1
}

inject() {
  free=$(df --output=avail -k "$ETCD_DATA_DIR" | tail -n 1)
  fallocate -l "$((free - 64))K" "$ETCD_DATA_DIR/ballast" || true
  dd if=/dev/zero of="$ETCD_DATA_DIR/ballast2" bs=4k 2>/dev/null || true
}

# The data of the small filesystem is deleted with it. If the member cannot start then, it is replaced.
heal() {
  if is_mounted; then
    stop_member
    umount "$ETCD_DATA_DIR"
  fi
  if mountpoint -q "$FAULT_DIR/new"; then umount "$FAULT_DIR/new"; fi
  for device in $(devices); do losetup -d "$device"; done
  [ ! -e "$FAULT_DIR/made" ] || xargs rm -f <"$FAULT_DIR/made"
  rm -f "$image"
  if [ -e "$ETCD_DATA_DIR/member" ]; then start_member; fi
}

. lib/fault.sh
