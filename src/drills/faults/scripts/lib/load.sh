# start_loops COUNT COMMAND: repeats a command in the background, each in a process group of its own. timeout(1) ends
# them even without healing.
start_loops() {
  for _ in $(seq "$1"); do
    setsid timeout "$WATCHDOG_SECONDS" sh -c ": quorate-$FAULT_ID; while :; do $2; done" >/dev/null 2>&1 &
  done
}

# dash's kill accepts a process group only after -s.
end_loops() {
  for group in $(pgrep -f "^timeout [0-9]+ sh -c : quorate-$FAULT_ID;"); do
    kill -s KILL -- "-$group" 2>/dev/null || true
  done
}
