# name: try-api-server
# Tries flags and files of an API server that is not in use yet: starts the running version with them, without a
# network. It reads all of them before it asks for etcd, which it cannot find. Prints why it ended. Arguments: the
# version, a directory that is removed afterwards, the flags.
. lib/delete.sh
. lib/own-processes.sh
version=$1
dir=$2
shift 2
trap 'delete_trees "$dir"' EXIT
pid=$(own_pids kube-apiserver | head -n 1)
[ -n "$pid" ] || exit 0
program=/proc/$pid/root/usr/local/bin/kube-apiserver
[ "$("$program" --version 2>/dev/null)" = "Kubernetes $version" ] || exit 0
# shellcheck disable=SC2016 # the inner shell expands it
timeout $((30 * TIME_FACTOR)) unshare --net sh -c 'ip link set lo up && exec "$@"' sh "$program" "$@" 2>&1 |
  sed -n '/"command failed" err=/,$p'
