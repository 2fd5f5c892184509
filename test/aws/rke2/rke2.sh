#!/bin/sh
# Stands in for /usr/local/bin/rke2. It records its configuration and opens the ports. /test is the test's directory.
set -eu
type=$1
node=$(hostname)
config=/etc/rancher/rke2
member=/var/lib/rancher/rke2/server/db/etcd/member/wal
event() { echo "$node $1" >> /test/events; }

mkdir -p "/test/started/$node"
rm -rf "/test/started/$node/rancher"
cp -a /etc/rancher "/test/started/$node/"
{
  cat /proc/sys/net/ipv4/tcp_keepalive_probes
  id -un etcd 2> /dev/null || true
} > "/test/started/$node/host"

# As in RKE2, the last file wins, and etcd's data wins over every file.
server=$(cat "$config/config.yaml" "$config"/config.yaml.d/*.yaml 2> /dev/null | tr -d '"' | sed -n 's/^server: *//p' | tail -n 1)
if [ "$type" = server ] && [ -d "$member" ]; then
  event resumes
elif [ -z "$server" ]; then
  event founds
  mkdir -p "$member"
else
  event joins
fi

serve() { haproxy -db -f /test/ports.cfg & }
hold() { while [ -e "/test/hold/$node" ]; do sleep 1; done; }
if [ "$type" = agent ]; then
  :
elif [ -d "$member" ]; then
  # RKE2 responds before it is ready.
  serve
  hold
else
  hold
  mkdir -p "$member"
  serve
fi
touch "/test/nodes/$node"
event ready
systemd-notify --ready
exec sleep infinity
