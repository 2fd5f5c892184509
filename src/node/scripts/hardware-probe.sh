#!/bin/bash
# shellcheck shell=bash
# Written by quorate. Makes a synced write to each of the cluster's disks, and counts the link's carrier losses.
# Only one child at a time touches a disk. This process uses builtins and /run, so it reports on after a disk has died.
export LC_ALL=C
umask 022
# shellcheck disable=SC2206 # a list; a here-string could need /tmp
paths=($PROBED_DIRECTORIES)
# By the index of the path. `since`: when the disk stopped taking writes. `times`: of the last three writes, in ms.
declare -a mounts states since times
declare -a carrier_counts
carrier_losses=0
interface=

# Unlike the wall clock, the uptime never jumps.
read_clock() { IFS=. read -r now _ < /proc/uptime; }

# A rename would need mv from the disk. Values have a fixed width, so the file is valid while it is overwritten.
publish() {
  local index label time fastest
  read_clock
  for index in "${!paths[@]}"; do
    label="{path=\"${paths[index]}\"}"
    fastest=
    for time in ${times[index]:-0}; do
      if [ -z "$fastest" ] || ((time < fastest)); then fastest=$time; fi
    done
    printf 'quorate_disk_stalled_seconds%s %10d\n' "$label" $((now - ${since[index]:-now}))
    printf 'quorate_disk_write_seconds%s %10d.%03d\n' "$label" $((fastest / 1000)) $((fastest % 1000))
    printf 'quorate_disk_state%s %d\n' "$label" "${states[index]:-$DISK_UNKNOWN}"
  done
  printf 'quorate_link_recent_carrier_losses %10d\n' "$carrier_losses"
  printf 'quorate_probe_timestamp_seconds %12(%s)T\n' -1
} 1<> "$HARDWARE_REPORT_PATH"

# The writes that the block device has finished. Btrfs and ZFS have no such counter.
count_writes() {
  writes=
  { read -r _ _ _ _ writes _ < "/sys/dev/block/${mounts[disk]##* }/stat"; } 2>/dev/null
}

# attempt COMMAND...: sets $output. It waits for as long as the command hangs, so that no second one piles up.
attempt() {
  local part status before start
  read_clock
  start=${since[disk]:-$now}
  count_writes
  output=
  while :; do
    before=$writes
    read -r -d '' -t "$REPORT_SECONDS" part
    status=$?
    output+=$part
    ((status > 128)) || break
    read_clock
    count_writes
    if [ "$writes" != "$before" ]; then
      # A disk that finishes other writes is only slow.
      start=$now
      set_state "$DISK_OK"
    elif ((now - start >= hung_seconds)); then
      set_state "$DISK_HUNG" "$start"
    fi
    publish
  done < <("$@" 2>&1)
}

# set_state STATE [SINCE]
set_state() {
  states[disk]=$1
  since[disk]=${2-}
}

# The file loses its name first, so that nothing is left behind.
write_block() {
  set -o noclobber
  [ ! -e "$1" ] || rm -f "$1"
  # shellcheck disable=SC2094 # rm does not read it
  { rm "$1" && exec dd if=/dev/zero of=/proc/self/fd/3 bs=4096 count=1 oflag=append conv=notrunc,fdatasync; } 3> "$1"
}

record_time() {
  local seconds=${output##*copied, } earlier=${times[disk]:-0 0 0}
  printf -v seconds %.3f "${seconds%% *}"
  times[disk]="${earlier#* } $((10#${seconds/./}))"
}

probe_disk() {
  attempt write_block "${paths[disk]}/.quorate-probe"
  case $output in
    *'No space left'* | *'uota exceeded'*) set_state "$DISK_FULL" ;;
    *'Read-only file'*) set_state "$DISK_READ_ONLY" "${since[disk]:-$now}" ;;
    *'Input/output error'* | *'Structure needs cleaning'*) set_state "$DISK_FAILING" "${since[disk]:-$now}" ;;
    '1+0 records in'*'copied, '*)
      set_state "$DISK_OK"
      record_time ;;
    *) set_state "$DISK_UNKNOWN" ;;
  esac
}

find_mount() {
  attempt exec findmnt --noheadings --raw --output FSTYPE,MAJ:MIN --target "${paths[disk]}"
  # The last mount on a path hides the others.
  if [[ $output =~ [[:alnum:].]+\ [0-9]+:[0-9]+$ ]]; then mounts[disk]=${BASH_REMATCH[0]}; fi
}

# A file server's outage is no fault of this machine.
has_disk() {
  case $1 in '' | overlay* | nfs* | cifs* | ceph* | fuse*) return 1 ;; esac
}

probe_disks() {
  local probed='' mount
  for disk in "${!paths[@]}"; do
    ((slot > 0)) || find_mount
    mount=${mounts[disk]}
    if has_disk "$mount" && [[ $probed != *"<$mount>"* ]]; then probe_disk; else set_state "$DISK_UNKNOWN"; fi
    probed+="<$mount>"
  done
}

count_carrier_losses() {
  local count
  [ -n "$interface" ] || read -r _ interface _ < <(ip -o address show to "$ADDRESS")
  { read -r count < "$SYS_NET/$interface/carrier_down_count"; } 2>/dev/null || interface=
  # Losses before the first round belong to the boot.
  if [ -z "$interface" ]; then first_count=; else first_count=${first_count:-$count}; fi
  carrier_losses=$((count - ${carrier_counts[slot]:-${first_count:-0}}))
  ((carrier_losses > 0)) || carrier_losses=0
  carrier_counts[slot]=$count
}

hung_seconds=$((20 * TIME_FACTOR))
# Nothing writes to this pipe. Reading it pauses without sleep(1), which is on a disk.
exec 4<> <(:)
window=$WINDOW_ROUNDS
for ((slot = 0; ; slot = (slot + 1) % window)); do
  probe_disks
  count_carrier_losses
  publish
  read -r -t "$ROUND_SECONDS" -u 4
done
