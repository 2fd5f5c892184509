# shellcheck shell=sh
# port_holders: prints `listener ADDRESS:PORT PID PROGRAM CGROUP START_TICKS` for each TCP socket. It needs $layout.
port_holders() (
  processes=$(layout_records component | cut -f 2 | sed 's|^$|0|; s|^|/proc/|')
  # ss reads the descriptors of all processes. A component that has run for a minute has got its ports.
  # shellcheck disable=SC2086 # a list
  [ -n "$processes" ] && [ -n "$(find $processes -maxdepth 0 -mmin -1 2>&1)" ] || exit 0
  timeout $((5 * TIME_FACTOR)) ss -Hltnp |
    sed -n 's/^[^ ]* *[0-9]* *[0-9]* *\([^ ]*\) .*users:(("\([^"]*\)",pid=\([0-9]*\),.*/\1 \3 \2/p' |
    while read -r place pid program; do
      read -r stat < "/proc/$pid/stat" || continue
      group=
      while read -r line; do
        case $line in *:name=systemd:*) group=${line#*:*:} ;; 0::*) group=${group:-${line#0::}} ;; esac
      done < "/proc/$pid/cgroup"
      # shellcheck disable=SC2086 # its fields
      set -- ${stat##*) }
      printf 'listener\t%s\t%s\t%s\t%s\t%s\n' "$place" "$pid" "$program" "$group" "${20-}"
    done
) 2>/dev/null
