# name: set-aside-member
# Keeps the data of a removed member. Earlier copies stay: one of them may be the only one with the cluster's data.
# There is nothing to do on an empty disk, or after a killed run. Argument: etcd's data directory.
set -eu
[ -e "$1/member" ] || exit 0
aside=$1/removed-$(date +%s)
while [ -e "$aside" ]; do aside=$aside-1; done
mv -T "$1/member" "$aside"
