# name: running-containers
# Prints the IDs of running containers. Every runtime names a container's cgroup after its ID.
cat /proc/[0-9]*/cgroup 2>/dev/null | grep -oE '[0-9a-f]{64}' | sort -u
