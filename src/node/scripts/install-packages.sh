#!/bin/sh
# Installs Debian packages. Arguments: `fetch` or `files`, the packages, and with `files` the files to install. A
# configuration file that is there stays. Exits with 45 when they cannot be fetched; then nothing has changed.
# Standard input: proxies for apt, as assignments. Proxies in apt's own configuration go first.
set -eu
mode=$1
packages=$2
shift 2
# needrestart, which Ubuntu has, may list services but not restart them.
export DEBIAN_FRONTEND=noninteractive NEEDRESTART_MODE=l LC_ALL=C.UTF-8
proxies=$(cat)
set -a
eval "$proxies"
set +a
# No service may start with its package's configuration: keepalived would be another VRRP router in the network. An
# owner's own policy stays.
policy=/usr/sbin/policy-rc.d
if [ ! -e $policy ] || grep -q 'quorate: nothing starts' $policy; then
  trap 'rm -f $policy' EXIT
  trap 'exit 1' HUP INT TERM
  printf '#!/bin/sh\n# quorate: nothing starts while packages are installed\nexit 101\n' > $policy
  chmod 755 $policy
fi
# shellcheck disable=SC2004 # constants are found by their $
lock_seconds=$(($LOCK_DEADLINE_SECONDS * TIME_FACTOR))
deadline=$(($(date +%s) + lock_seconds))
# apt waits for the lock of dpkg, but not for those of its lists and downloads (acquire.cc, pkgAcquire::Setup).
apt() {
  while :; do
    code=0
    output=$(apt-get -qq -y -o "DPkg::Lock::Timeout=$lock_seconds" -o DPkg::Options::=--force-confold \
      -o Acquire::Retries=1 -o Acquire::http::Timeout=$((20 * TIME_FACTOR)) "$@" 2>&1) || code=$?
    case $code$output in
      0*) return 0 ;;
      *'Could not get lock'*) [ "$(date +%s)" -ge "$deadline" ] || { sleep 1; continue; } ;;
    esac
    printf '%s\n' "$output" >&2
    return $code
  done
}
# shellcheck disable=SC2086 # a list
if [ "$mode" = fetch ]; then
  apt update || true
  apt --no-install-recommends --download-only install $packages || exit 45
  apt --no-install-recommends --no-download install $packages
else
  apt --no-install-recommends install "$@"
  rm -f -- "$@"
fi
# quorate enables the services after it has configured them.
for package in $packages; do
  case $package in haproxy|nginx|keepalived) systemctl disable --quiet "$package.service" ;; esac
done
