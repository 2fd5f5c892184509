# name: kill-container
# Kills a container by the ID in its cgroup: the node may run another program of the same name.
# shellcheck disable=SC2046 # one argument for each process
kill -KILL $(grep -lsF -- "$1" /proc/[0-9]*/cgroup | cut -d/ -f3)
