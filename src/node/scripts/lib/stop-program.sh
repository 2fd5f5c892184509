. lib/own-processes.sh

# signal_program SIGNAL NAME: does not wait.
signal_program() {
  for signalled in $(own_pids "$2"); do kill "-$1" "$signalled" 2>/dev/null || true; done
}

# stop_program NAME SECONDS: sends SIGTERM, and SIGKILL after a timeout plus SECONDS. Prints `stopped` once the
# processes have exited, and nothing if none ran. It ignores a successor that the kubelet starts meanwhile.
stop_program() {
  pids=$(own_pids "$1") && [ -n "$pids" ] || return 0
  for signal in TERM KILL; do
    # shellcheck disable=SC2086 # a list
    kill -$signal $pids 2>/dev/null || true
    for _ in $(seq $((10 * $2 + 150 * TIME_FACTOR))); do
      sleep 0.1
      left=
      for pid in $pids; do ! kill -0 "$pid" 2>/dev/null || left="$left $pid"; done
      pids=$left
      [ -n "$pids" ] || { echo stopped; return 0; }
    done
  done
}
