# shellcheck shell=sh
# systemd_show ARGUMENTS...: `systemctl show`, with times as parseTimestamp reads them (machines/systemd.ts).
systemd_show() {
  # Adopted hosts can have a systemd before 247, as Ubuntu 20.04 and RHEL 8 do. It prints whole seconds.
  if systemctl --timestamp=us+utc --version >/dev/null 2>&1; then set -- --timestamp=us+utc "$@"; fi
  TZ=UTC systemctl show "$@"
}
