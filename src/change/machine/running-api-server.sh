# name: running-api-server
# Prints the process id of this machine's API server and the value of the flag $1, or nothing if none runs.
. lib/own-processes.sh
pids=$(own_pids kube-apiserver) || exit 1
pid=${pids%%[!0-9]*}
[ -n "$pid" ] || exit 0
echo "$pid $(tr '\0' '\n' 2>/dev/null < "/proc/$pid/cmdline" | sed -n "s/^--$1=//p" | tail -n 1)"
