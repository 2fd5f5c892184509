#!/bin/sh
# Makes a local machine with Debian 13 as much like Ubuntu Server 26.04 as Debian's packages allow.
# Arguments: the users who get root's SSH key and sudo. /root has the binaries `coreutils` and `sudo`, and `utilities`.
set -eu
export DEBIAN_FRONTEND=noninteractive
# shellcheck disable=SC1091 # on the machine
. /etc/default/machine-network
resolvers=$(awk '$1 == "nameserver" { printf "%s,", $2 }' /etc/resolv.conf)

apt-get update -q
# A new server lacks these, so quorate has to install them.
apt-get purge -qy haproxy keepalived 'nginx*' 'libnginx*' age rclone conntrack socat
apt-get install -qy --no-install-recommends sudo ufw unattended-upgrades needrestart systemd-resolved \
  libpam-systemd netplan-generator python3-dbus python3-gi

mkdir -p /etc/netplan
(umask 077 && cat > /etc/netplan/50-cloud-init.yaml) <<EOF
network:
  version: 2
  ethernets:
    host0:
      addresses: [$ADDRESS/$PREFIX_LENGTH]
      routes: [{ to: default, via: $GATEWAY }]
      nameservers: { addresses: [$resolvers] }
EOF
# With a writable /sys, networkd waits for udev, which a container lacks.
mkdir -p /etc/systemd/system/systemd-networkd.service.d
printf '[Service]\nBindReadOnlyPaths=/sys\n' > /etc/systemd/system/systemd-networkd.service.d/no-udev.conf
ln -sf ../run/systemd/resolve/stub-resolv.conf /etc/resolv.conf
systemctl enable systemd-networkd.service systemd-resolved.service ssh.socket ufw.service

# On Ubuntu, apt restarts services without asking.
echo "\$nrconf{restart} = 'a';" > /etc/needrestart/conf.d/ubuntu.conf

for user; do
  useradd --create-home --shell /bin/bash --password '*' "$user"
  cp -r /root/.ssh "/home/$user/"
  chown -R "$user:" "/home/$user"
  echo "$user ALL=(ALL) NOPASSWD:ALL" >> /etc/sudoers.d/90-cloud-init-users
done
chmod 440 /etc/sudoers.d/90-cloud-init-users
rm -r /root/.ssh
echo 'PermitRootLogin no' > /etc/ssh/sshd_config.d/00-no-root.conf

ufw allow OpenSSH
ufw --force enable

# Ubuntu's layout: links in /usr/bin lead to hard links of one binary.
cargo=/usr/lib/cargo/bin
mkdir -p $cargo/coreutils
install -m 4755 /root/sudo $cargo/sudo
replace() { dpkg-divert --quiet --no-rename --add "/usr/bin/$1" && ln -sf "../lib/cargo/bin/$2" "/usr/bin/$1"; }
replace sudo sudo
while read -r name; do
  ln /root/coreutils "$cargo/coreutils/$name"
  replace "$name" "coreutils/$name"
done < /root/utilities
