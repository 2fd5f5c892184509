# name: detach
# Starts a program that outlives this one, and returns once it has written a file. Arguments: a file for its output, the
# file to wait for, argv.
set -eu
log=$1
file=$2
shift 2
setsid "$@" > "$log" 2>&1 < /dev/null &
pid=$!
while [ ! -e "$file" ]; do
  kill -0 $pid 2> /dev/null || { cat "$log" >&2; exit 1; }
  sleep 0.01
done
