#!/bin/sh
# `down` and `reset` delete quorate's files and units, and a server's address does not come from there.
set -eu
mv /etc/quorate/network.env /etc/default/machine-network
sed 's|/etc/quorate/network.env|/etc/default/machine-network|; s|/usr/lib/quorate/boot|/usr/sbin/machine-boot|' \
  /etc/systemd/system/quorate-boot.service > /etc/systemd/system/machine-boot.service
mv /usr/lib/quorate/boot /usr/sbin/machine-boot
systemctl disable --now quorate-boot.service
rm /etc/systemd/system/quorate-boot.service
systemctl enable machine-boot.service
