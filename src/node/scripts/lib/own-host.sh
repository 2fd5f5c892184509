# is_operator_host: true if quorate runs on this host, also in a container. A machine that is a container itself may
# share the boot id of its host, but goes down alone.
is_operator_host() {
  [ "$(cat /proc/sys/kernel/random/boot_id)" = "$OPERATOR_BOOT_ID" ] || return 1
  [ "$(readlink /proc/self/ns/pid)" = "$OPERATOR_PID_NAMESPACE" ] || ! systemd-detect-virt -c -q
}
