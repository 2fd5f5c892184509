#!/bin/sh
# Packs what a rack host needs for the fence watcher into tools.tar. The file "status" lists the host's packages.
# Arguments: an installed quorate, Node.js, and the private key of the user ops.
set -eu
mkdir -p debs/partial root/opt root/usr/local/bin
apt-get install -qy --download-only --no-install-recommends -o Debug::NoLocking=true \
  -o Dir::State::status="$PWD/status" -o Dir::Cache="$PWD" -o Dir::Cache::archives=debs \
  python3-pexpect python3-pycurl ipmitool inetutils-telnet libatomic1
# Its other dependencies are the SDKs of clouds.
(cd debs && apt-get download fence-agents)
for package in debs/*.deb; do dpkg --extract "$package" root; done
ln -s inetutils-telnet root/usr/bin/telnet

# As in a release archive.
cp -r "$1" root/opt/quorate
install -D "$2" root/opt/quorate/bin/node
ln -s /opt/quorate/quorate root/usr/local/bin/quorate

install -D -m 600 "$3" root/root/.ssh/id_ed25519
echo 'User ops' > root/root/.ssh/config
tar -C root -cf tools.tar .
