# name: clock-step
# The clock jumps by $JUMP_SECONDS, or runs $PERCENT faster; both may be negative. Its time service is off meanwhile.

# tick [MICROSECONDS]: by how much each tick moves the clock. The kernel allows 10 % more or less.
tick() { perl -e "$CLOCK_TICK" "$(uname -m)" "$@"; }

why_not() {
  if systemd-detect-virt -c -q; then
    echo "the machine shares the clock of its host"
  elif [ "$PERCENT" != 0 ] && ! tick >/dev/null 2>&1; then
    echo "cannot change the clock rate (needs perl, on x86_64 or aarch64)"
  fi
}

inject() {
  note_boot "$FAULT_DIR/boot_id"
  timedatectl show -p NTP --value >"$FAULT_DIR/ntp"
  awk -v now="$(date +%s.%N)" '{ printf "%.3f", now - $1 }' /proc/uptime >"$FAULT_DIR/boot"
  timedatectl set-ntp false 2>/dev/null || true
  if [ "$PERCENT" = 0 ]; then
    date -s "$JUMP_SECONDS seconds" >/dev/null
  else
    good=$(tick)
    wrong=$((good + good * PERCENT / 100))
    read -r from _ </proc/uptime
    echo "$from $good $wrong" >"$FAULT_DIR/pace"
    tick "$wrong" >/dev/null
  fi
}

# The monotonic clock has the right time, after it is corrected for the wrong pace: $won is what it has gained,
# calculated only once. A reboot restores the clock, but not the time service.
heal() {
  [ -s "$FAULT_DIR/boot" ] || exit 0
  if is_same_boot "$FAULT_DIR/boot_id"; then
    won=0
    if [ -s "$FAULT_DIR/pace" ]; then
      read -r from good wrong <"$FAULT_DIR/pace"
      tick "$good" >/dev/null
      [ -s "$FAULT_DIR/won" ] ||
        awk -v from="$from" -v good="$good" -v wrong="$wrong" '{ printf "%.3f", ($1 - from) * (1 - good / wrong) }' \
          /proc/uptime >"$FAULT_DIR/won"
      won=$(cat "$FAULT_DIR/won")
    fi
    now=$(awk -v boot="$(cat "$FAULT_DIR/boot")" -v won="$won" '{ printf "%.3f", boot + $1 - won }' /proc/uptime)
    date -s "@$now" >/dev/null
  fi
  [ "$(cat "$FAULT_DIR/ntp")" != yes ] || timedatectl set-ntp true
}

. lib/fault.sh
