# shellcheck shell=sh
# Prepares new network and mount namespaces as a host without IPv6 and uplink, and keeps them until its input ends.
# Usage: unshare --net --mount sh namespace.sh DIRECTORY DNS_SERVER
set -eu
cd "$1"
ip link set lo up
sysctl -qw net.ipv6.conf.lo.disable_ipv6=1
ip address add "$2/32" dev lo
echo "nameserver $2" > resolv.conf
echo '127.0.0.1 localhost' > hosts
mount --bind resolv.conf /etc/resolv.conf
mount --bind hosts /etc/hosts
# sysfs shows the interfaces of the namespace that has mounted it.
mkdir sys
mount -t sysfs sysfs sys
mount --rbind /sys/fs/cgroup sys/fs/cgroup
mount --move sys /sys
# systemd would start machines outside of these namespaces.
[ ! -d /run/systemd/system ] || mount -t tmpfs tmpfs /run/systemd
echo ready
cat > /dev/null
