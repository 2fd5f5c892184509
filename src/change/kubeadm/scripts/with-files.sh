# name: with-files
# Runs the arguments in a private directory with the files of the tar archive on standard input, then deletes it.
# The command goes on when the connection ends, because kubeadm cannot resume in the middle of a phase.
set -eu
. lib/delete.sh
trap '' HUP PIPE
trap 'exit 1' INT TERM
directory=$(mktemp -d /run/quorate-kubeadm.XXXXXX)
trap 'cd /; delete_trees "$directory"' EXIT
cd "$directory"
tar -x
code=0
"$@" > .output 2>&1 < /dev/null || code=$?
if [ $code = 0 ]; then cat .output; else tail -n 30 .output >&2; fi
exit $code
