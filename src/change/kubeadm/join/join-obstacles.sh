# name: join-obstacles
# Prints what can stop a join: swap, etcd data, listening ports. Argument: etcd's data directory, or empty.
[ "$(wc -l < /proc/swaps)" -le 1 ] || echo swap
[ -z "$1" ] || [ ! -e "$1/member" ] || echo data
ss -Hltn | awk '{ print "listens " $4 }'
