#!/bin/sh
# Written by quorate. Runs its arguments, flanneld, until the flanneld of kube-flannel-ds runs on this node.
trap 'exit 0' TERM

# The shell handles a signal during `wait`, but not during a command.
pause() {
  sleep "$1" &
  wait $!
}

flanneld=
pause "$HEAD_START_SECONDS"
until grep -qF "$HEALTH_LISTENER" "$SOCKET_TABLE"; do
  if [ -z "$flanneld" ] || ! kill -0 "$flanneld" 2>/dev/null; then
    echo 'kube-flannel-ds does not run on this node: starting flanneld'
    "$@" &
    flanneld=$!
  fi
  pause "$POLL_SECONDS"
done
# flanneld leaves its device and routes in place.
[ -z "$flanneld" ] || kill "$flanneld"
echo 'kube-flannel-ds runs on this node'
pause infinity
