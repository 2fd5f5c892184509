#!/bin/sh
# Installs the Debian packages that this host lacks: `setup-host.sh` for a cluster on this host, with `tests`, `vm` or
# `arm64` also for those tests, with `check`, `install`, `rust` or `aws` only for those. Without root it only names them.
# A unit test compares the first list with what quorate looks for.
set -eu

# A program on the PATH, or a file, and the package that has it.
cluster='
systemd-nspawn       systemd-container
mmdebstrap           mmdebstrap
ip                   iproute2
nft                  nftables
nsenter              util-linux
modprobe             kmod
age                  age
curl                 curl
gcc                  gcc
/usr/include/stdio.h libc6-dev
/usr/include/seccomp.h libseccomp-dev
pkg-config           pkg-config
/etc/ssl/certs/ca-certificates.crt ca-certificates
'
check='
age                  age
conntrack            conntrack
ethtool              ethtool
git                  git
gpg                  gnupg
ip                   iproute2
jq                   jq
nft                  nftables
openssl              openssl
ping                 iputils-ping
python3              python3
rclone               rclone
shellcheck           shellcheck
socat                socat
ssh                  openssh-client
systemd-analyze      systemd
'
install='
gh                   gh
pipx                 pipx
'
tests='
bird                 bird2
busybox              busybox
chromium             chromium
fence_ipmilan        fence-agents
ipmi_sim             openipmi
ipmitool             ipmitool
nmap                 nmap
pebble               pebble
psql                 postgresql-client
rsync                rsync
strace               strace
telnet               telnet
mkfs.btrfs           btrfs-progs
mkfs.ext4            e2fsprogs
xfs_io               xfsprogs
'
vm='
qemu-system-x86_64   qemu-system-x86
dnsmasq              dnsmasq-base
mke2fs               e2fsprogs
ssh                  openssh-client
'
arm64='
qemu-aarch64         qemu-user
aarch64-linux-gnu-gcc gcc-aarch64-linux-gnu
/usr/aarch64-linux-gnu/include/stdio.h libc6-dev-arm64-cross
/usr/lib/aarch64-linux-gnu/libseccomp.a libseccomp-dev:arm64
'
# uutils needs a newer compiler than that of the package cargo.
rust='
cargo                cargo-web
/usr/include/security/pam_appl.h libpam0g-dev
'
aws='
ip                   iproute2
unshare              util-linux
mount                mount
curl                 curl
socat                socat
ssh                  openssh-client
/usr/share/doc/python3-venv python3-venv
/etc/ssl/certs/ca-certificates.crt ca-certificates
'
case ${1:-cluster} in
  cluster) needs=$cluster ;;
  check) needs=$check ;;
  install) needs=$install ;;
  tests) needs=$cluster$check$tests ;;
  vm) needs=$cluster$vm ;;
  arm64) needs=$cluster$arm64 ;;
  rust) needs=$rust ;;
  aws) needs=$aws ;;
  *) echo "usage: setup-host.sh [check|install|tests|vm|arm64|rust|aws]" >&2; exit 2 ;;
esac

missing=$(printf '%s' "$needs" | while read -r what package; do
  case $what in
    '') ;;
    /*) [ -e "$what" ] || echo "$package" ;;
    *) PATH=$PATH:/usr/sbin:/sbin command -v "$what" >/dev/null 2>&1 || echo "$package" ;;
  esac
done | sort -u | tr '\n' ' ')

[ -n "$missing" ] || exit 0
if ! command -v apt-get >/dev/null 2>&1; then
  echo "setup: apt-get is not available; install the equivalents of: $missing" >&2
  exit 0
fi
if [ "$(id -u)" -ne 0 ]; then
  echo "setup: not root, so nothing was installed. Run: sudo apt-get install $missing" >&2
  exit 0
fi
echo "setup: installing $missing"
export DEBIAN_FRONTEND=noninteractive
# apt reads these in lower case only.
for name in HTTP_PROXY HTTPS_PROXY NO_PROXY; do
  eval "value=\${$name:-}"
  [ -z "$value" ] || export "$(echo $name | tr '[:upper:]' '[:lower:]')=$value"
done
case $missing in *:arm64*) dpkg --add-architecture arm64 ;; esac
apt-get update -q
# shellcheck disable=SC2086 # one argument a package
apt-get install -y -q --no-install-recommends $missing
