#!/bin/sh
# Stands in for https://get.rke2.io. It records its settings, and installs the doubles where RKE2's files would be.
set -eu
env | grep ^INSTALL_RKE2_ | sort > "/test/installed/$(hostname)"
install -m 755 /test/rke2.sh /usr/local/bin/rke2
install -D -m 755 /test/kubectl.sh /var/lib/rancher/rke2/bin/kubectl
mkdir -p /usr/local/share/rke2 /usr/local/lib/systemd/system
# RKE2's own parameters are those of the host's kernel. This one belongs to the network namespace.
echo 'net.ipv4.tcp_keepalive_probes=7' > /usr/local/share/rke2/rke2-cis-sysctl.conf
for type in server agent; do
  printf '%s\n' '[Service]' Type=notify NotifyAccess=all TimeoutStartSec=0 Restart=always \
    "ExecStart=/usr/local/bin/rke2 $type" '[Install]' WantedBy=multi-user.target \
    > "/usr/local/lib/systemd/system/rke2-$type.service"
done
systemctl daemon-reload
