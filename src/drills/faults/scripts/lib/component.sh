# $COMPONENT is a systemd unit, or runs in a pod. Then $POD_ARGUMENT is an argument that only this component has.
. lib/layout.sh

# An adopted cluster's flags and paths are its owner's.
discovered=
if [ -e "$ADOPTED_PATH" ]; then
  discover_layout
  discovered=$(layout_pid "$COMPONENT")
  ETCD_DATA_DIR=$(layout_value member.data "$ETCD_DATA_DIR")
fi

# pids: the processes of a component in a pod. The kernel knows 15 characters of a name (TASK_COMM_LEN, prctl(2)).
pids() {
  if [ -e "$ADOPTED_PATH" ]; then
    [ -z "$discovered" ] || [ ! -e "/proc/$discovered" ] || echo "$discovered"
    return
  fi
  for pid in $(pgrep -x "$(printf %.15s "$COMPONENT")"); do
    if tr '\0' '\n' <"/proc/$pid/cmdline" | grep -qxF -e "$POD_ARGUMENT"; then echo "$pid"; fi
  done
}

# signal NAME: fails if the component does not run.
signal() {
  if [ -z "$POD_ARGUMENT" ]; then
    systemctl kill --signal="$1" "$COMPONENT"
  else
    found=$(pids)
    # shellcheck disable=SC2086 # a list
    [ -n "$found" ] && kill "-$1" $found
  fi
}
