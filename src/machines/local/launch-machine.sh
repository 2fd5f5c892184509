# name: launch-machine
# Becomes systemd-nspawn for a local machine, in a mount namespace of its own: the kernel unmounts its root however it
# ends. Arguments: control groups, --, the file for its identity, overlay options, root, argv.
set -eu
# Writing 0 moves the writer.
while [ "$1" != -- ]; do echo 0 > "$1/cgroup.procs"; shift; done
shift
file=$1
options=$2
root=$3
shift 3
read -r stat < /proc/self/stat
read -r boot < /proc/sys/kernel/random/boot_id
# shellcheck disable=SC2086 # fields
started=$(set -- $stat; shift 21; echo "$1")
echo "$$ $started $boot" > "$file.new"
mv -f "$file.new" "$file"
mount -t overlay quorate -o "$options" "$root"
exec "$@"
