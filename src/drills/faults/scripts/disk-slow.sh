# name: disk-slow
# Limits the writes of etcd per second. Each is followed by fdatasync, so one takes at least 1000/$WRITES_PER_SECOND ms.
. lib/component.sh

# v1_file PID, v2_file PID: where the kernel limits the writes of a process, in control groups of either version.
v1_file() {
  group=$(sed -n 's/^[0-9]*:blkio://p' "/proc/$1/cgroup")
  echo "/sys/fs/cgroup/blkio$group/blkio.throttle.write_iops_device"
}
v2_file() { echo "/sys/fs/cgroup$(sed -n 's/^0:://p' "/proc/$1/cgroup")/io.max"; }

# disk: the numbers of the disk with the data. Only whole disks have limits, partitions have none.
disk() {
  numbers=$(mountpoint -d "$(df --output=target "$ETCD_DATA_DIR" | tail -n 1)")
  if [ -e "/sys/dev/block/$numbers/partition" ]; then cat "/sys/dev/block/$numbers/../dev"; else echo "$numbers"; fi
}

# limit WRITES: 0 is no limit.
limit() {
  pid=$(pids | head -n 1)
  [ -n "$pid" ] || return 0
  if [ -e "$(v1_file "$pid")" ]; then
    echo "$(disk) $1" >"$(v1_file "$pid")"
  else
    echo "$(disk) wiops=$([ "$1" = 0 ] && echo max || echo "$1")" >"$(v2_file "$pid")"
  fi
}

why_not() {
  pid=$(own_pids etcd | head -n 1)
  [ -n "$pid" ] || exit 0
  if [ ! -w "$(v1_file "$pid")" ] && [ ! -w "$(v2_file "$pid")" ]; then
    echo "no cgroup controller can limit writes (blkio in v1, io in v2)"
    exit 0
  fi
  case $(disk) in 0:*) echo "the filesystem of etcd's data has no device that could be limited" ;; esac
}

inject() {
  [ -n "$(pids)" ] || { echo "etcd is not running" >&2; exit 1; }
  limit "$WRITES_PER_SECOND"
}

heal() { limit 0; }

. lib/fault.sh
