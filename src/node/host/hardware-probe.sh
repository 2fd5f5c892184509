#!/bin/bash
# shellcheck shell=bash
# Written by quorate. Makes a synced write to each of the cluster's disks, and counts the link's carrier losses.
# Only one child at a time touches a disk. This process uses builtins and /run, so it reports on after a disk has died.
export LC_ALL=C
umask 022
# shellcheck disable=SC2206 # a list; a here-string could need /tmp
paths=($PROBED_DIRECTORIES)
# By the index of the path. `since`: when the disk stopped taking writes. `times`: of the last three writes, in ms.
declare -a mounts sources states since times
for disk in "${!paths[@]}"; do mounts[disk]='' sources[disk]=''; done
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

# Sets $writes, which the block devices have finished, and $in_flight. ZFS and tmpfs have no such counters.
count_writes() {
  local devices=("$SYS_DIR/dev/block/${mounts[disk]##* }") member finished waiting
  writes='' in_flight=0
  for member in "$SYS_DIR"/fs/btrfs/*/devices/*; do
    if [ "/dev/${member##*/}" -ef "${sources[disk]}" ]; then devices=("${member%/*}"/*); fi
  done
  for member in "${devices[@]}"; do
    { read -r _ _ _ _ finished _ _ _ waiting _ < "$member/stat"; } 2>/dev/null || continue
    writes=$((writes + finished)) in_flight=$((in_flight + waiting))
  done
}

# of_process PID FILE: sets $text to that file of the process and of its children.
of_process() {
  local children='' pid part=''
  text=
  read -r children < "$PROC_DIR/$1/task/$1/children"
  for pid in $1 $children; do
    read -r part < "$PROC_DIR/$pid/$2"
    text+=" $part"
  done
} 2>/dev/null

# judge_wait PID: sets $verdict for a command that has waited long, while its disk has finished no write.
judge_wait() {
  local pool=''
  verdict=$DISK_WAITING
  { read -r pool < "$PROC_DIR/spl/kstat/zfs/${sources[disk]%%/*}/state"; } 2>/dev/null
  of_process "$1" wchan
  # A freeze holds writes before they reach the device. One that cannot flush the disk has requests in flight.
  if [[ $text == *percpu_rwsem_wait* ]] && ((in_flight == 0)); then
    verdict=$DISK_FROZEN
  elif [ "$pool" = SUSPENDED ] || ((in_flight > 0)); then
    verdict=$DISK_HUNG
  elif [ -n "$writes" ]; then
    # Multipath holds requests that are not in flight. A command that only lacks CPU time is not in state D.
    of_process "$1" stat
    [[ $text != *') D '* ]] || verdict=$DISK_HUNG
  fi
}

# attempt COMMAND...: sets $output. It waits for as long as the command hangs, so that no second one piles up.
attempt() {
  local part='' status before start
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
      judge_wait "$!"
      set_state "$verdict" "$start"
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
  attempt exec findmnt --noheadings --raw --nofsroot --output FSTYPE,MAJ:MIN,SOURCE --target "${paths[disk]}"
  # The last mount on a path hides the others.
  [[ $output =~ ([[:alnum:].]+\ [0-9]+:[0-9]+)\ ([^[:space:]]*)$ ]] || return
  mounts[disk]=${BASH_REMATCH[1]} sources[disk]=${BASH_REMATCH[2]}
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
  local count=''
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
