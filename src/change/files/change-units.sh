# name: change-units
# Arguments: whether unit files changed, then units to restart, to reload, and to enable and start, each list one
# argument.
# shellcheck disable=SC2086 # lists
set -eu
# HAProxy and keepalived ship SysV scripts too. Synchronizing them would take seconds.
export SYSTEMCTL_SKIP_SYSV=1
[ -z "$4" ] || systemctl --no-reload enable $4 || {
  systemctl --no-reload unmask $4
  systemctl --no-reload --runtime unmask $4
  systemctl --no-reload enable $4
}
[ "$1$4" = no ] || systemctl daemon-reload
[ -z "$2" ] || systemctl restart $2
[ -z "$3" ] || systemctl reload-or-restart $3
[ -z "$4" ] || systemctl start $4
