#!/bin/sh
# Runs moto, an emulator of AWS, in new network and mount namespaces, from a directory of its own (emulator.ts).
set -eu
ip link set lo up
# The machines of the examples: every connection to them is refused.
ip route add local 10.0.0.0/16 dev lo
echo 'nameserver 127.0.0.1' >resolv.conf
mount --bind resolv.conf /etc/resolv.conf
# S3 Control puts the account in front of the host name.
echo '127.0.0.1 localhost 123456789012.localhost' >hosts
mount --bind hosts /etc/hosts
exec python "$(dirname "$0")/server.py" --host 127.0.0.1 --port "$1" >moto.log 2>&1
