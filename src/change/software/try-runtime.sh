# name: try-runtime
# Runs a container of the pause image, which is the argument, to its end.
name=quorate-runtime-check
run() { timeout --kill-after=$((5 * TIME_FACTOR)) $((30 * TIME_FACTOR)) ctr -n k8s.io "$@" < /dev/null; }
remove() {
  run tasks delete --force $name
  run containers delete $name
  run snapshots delete $name
} > /dev/null 2>&1

# A killed run may have left one.
remove
# Pods need seccomp, which a build of runc can lack.
run run --rm --seccomp "$1" $name /pause -v && exit
code=$?
remove
exit $code
