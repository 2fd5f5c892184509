#!/bin/sh
# Step 1 of the production guide. Arguments: the operator's public key, then the packages that this host must lack.
set -eu
key=$1
shift
dpkg --install /root/sudo.deb
[ $# = 0 ] || DEBIAN_FRONTEND=noninteractive dpkg --purge "$@"
useradd --create-home ops
install -d -m 700 -o ops /home/ops/.ssh
echo "$key" > /home/ops/.ssh/authorized_keys
echo 'ops ALL=(root) NOPASSWD: ALL' > /etc/sudoers.d/quorate-ops
chmod 440 /etc/sudoers.d/quorate-ops
systemctl enable --now ssh.service
