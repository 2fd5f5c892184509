#!/bin/sh
# systemctl for the oneshot services of one machine below $ROOT. It runs the Exec lines of their real unit files.
lines() { sed -n "s/^$1=-\{0,1\}//p" "$ROOT/etc/systemd/system/$unit"; }
for unit; do :; done
active=$ROOT/run/$unit.active
case "$1 ${4:-} ${unit##*.}" in
  'show ActiveState timer') if [ -e "$ROOT/run/$unit.stopped" ]; then echo inactive; else echo active; fi ;;
  'show SubState timer') if [ -e "$ROOT/run/$unit.fired" ]; then echo running; else echo waiting; fi ;;
  'show ActiveState service') if [ -e "$active" ]; then echo activating; else echo inactive; fi ;;
  stop*)
    kill -TERM "-$(cat "$active")"
    while [ -e "$active" ]; do sleep 0.1; done
    ;;
  start*)
    setsid sh -c "echo \$\$ | tee -a '$ROOT/run/groups' > '$active'; $(lines ExecStartPre | grep ' begin '); exec $(lines ExecStart)"
    code=$?
    sh -c "$(lines ExecStopPost | grep ' end ')"
    rm -f "$active"
    exit $code
    ;;
  *) exit 64 ;;
esac
