#!/bin/bash
# name: probe-sizes
# Sends requests of several sizes to each `HOST PORT` argument, and prints `HOST PORT SIZE` for each that arrives.
# They are malformed, so a server closes the connection once the first packet is there. That needs no large response.
# Prints `HOST PORT SIZE lost` for a request that times out although the server responds to the smallest one.
# shellcheck disable=SC2016 # the inner shell expands it
send='exec 3<>"/dev/tcp/$0/$1" || exit
printf "%0$2d\n\n" 0 | dd bs=64k iflag=fullblock status=none >&3
cat <&3 >/dev/null
exit 0'
# shellcheck disable=SC2086 # host and port
arrives() { timeout $((2 * TIME_FACTOR)) bash -c "$send" $1 "$2" 2>/dev/null; }
TIMED_OUT=124
smallest=${SIZES%% *}
# probe TARGET SIZE
probe() {
  timeouts=0
  # A busy server may miss one.
  for _ in 1 2; do
    arrives "$1" "$2"
    case $? in
      0) echo "$1 $2"; return ;;
      "$TIMED_OUT") timeouts=$((timeouts + 1)) ;;
    esac
  done
  # A server that keeps crashing refuses or ignores requests of any size, and may be back by now.
  [ "$timeouts" = 2 ] && [ "$2" != "$smallest" ] && arrives "$1" "$smallest" || return
  arrives "$1" "$2"
  [ $? = "$TIMED_OUT" ] && echo "$1 $2 lost"
}
# A server that ignores the smallest request says nothing about larger ones.
probe_target() {
  probe "$1" "$smallest" || return
  for size in ${SIZES#* }; do
    probe "$1" "$size" &
  done
  wait
}
for target; do
  probe_target "$target" &
done
wait
