# Runs a function of the fault above under a lock. Arguments: the function, and `itself` if the machine
# heals itself. A fault may have:
#   why_not   prints why this machine cannot have the fault
#   prepare   slow but harmless setup
#   inject    returns when the fault is in effect
#   heal      is idempotent, and works after a reboot
. lib/delete.sh
watchdog=quorate-drill-$FAULT_ID

# The kernel has a new id after each boot, which undoes some faults.
boot_id=/proc/sys/kernel/random/boot_id
# note_boot FILE
note_boot() { cp $boot_id "$1"; }
# is_same_boot FILE: succeeds only in the noted boot. (`cmp` cannot compare files of /proc.)
is_same_boot() { [ "$(cat "$1" 2>/dev/null)" = "$(cat $boot_id)" ]; }

# `systemctl enable` would make systemd read all units again, so the link is made by hand.
arm_watchdog() {
  mkdir -p "$UNITS_DIR/timers.target.wants"
  ln -sf "../$watchdog.timer" "$UNITS_DIR/timers.target.wants/$watchdog.timer"
  systemctl start "$watchdog.timer"
}

# After a reboot, timers.target wants the timer until systemd reads its units again.
forget_watchdog() {
  systemctl stop "$watchdog.timer" 2>/dev/null || true
  rm -f "$UNITS_DIR/$watchdog.service" "$UNITS_DIR/$watchdog.timer" "$UNITS_DIR/timers.target.wants/$watchdog.timer"
  if systemctl show --property=Wants --value timers.target | grep -qF "$watchdog.timer"; then
    systemctl daemon-reload || true
  fi
}

if [ "$1" = why_not ]; then why_not; exit; fi
set -eu
# Outside of the fault's directory, because healing removes that.
exec 9>"/run/lock/$watchdog"
flock 9
case $1 in
  prepare)
    arm_watchdog
    command -v prepare >/dev/null || exit 0
    ;;
  heal) mkdir -p "$FAULT_DIR" ;;
  *) [ -e "$FAULT_DIR/heal.sh" ] || { echo "the fault is already healed" >&2; exit 1; } ;;
esac
# The function may call `exit`, and what it starts in the background must not inherit the lock.
(set -eu; "$1") 9>&-
[ "$1" = heal ] || exit 0

# Remove the watchdog in the same command: if quorate died in between, the watchdog would heal again and undo later
# changes.
forget_watchdog
if [ "${2:-}" != itself ]; then
  # Stop the service after the timer: the service may be waiting for the lock.
  systemctl stop "$watchdog.service" 2>/dev/null || true
  systemctl reset-failed "$watchdog.service" 2>/dev/null || true
  rm -f "/run/lock/$watchdog"
fi
delete_trees "$FAULT_DIR"
