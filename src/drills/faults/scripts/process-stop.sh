# name: process-stop
# A component is stopped, and not started again: its manifest is moved away, or its unit is stopped.
. lib/component.sh

manifest=$MANIFESTS_DIR/$COMPONENT.yaml

inject() {
  if [ -z "$POD_ARGUMENT" ]; then
    systemctl stop "$COMPONENT"
    exit
  fi
  mv "$manifest" "$FAULT_DIR/manifest"
  for _ in $(seq $((600 * TIME_FACTOR))); do
    [ -n "$(pids)" ] || exit 0
    sleep 0.1
  done
  echo "$COMPONENT did not stop" >&2
  exit 1
}

heal() {
  if [ -z "$POD_ARGUMENT" ]; then
    systemctl start "$COMPONENT"
  elif [ -e "$FAULT_DIR/manifest" ] && [ ! -e "$manifest" ]; then
    mv "$FAULT_DIR/manifest" "$manifest"
  fi
}

. lib/fault.sh
