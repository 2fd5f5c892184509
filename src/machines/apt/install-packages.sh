# name: install-packages
# Installs Debian packages. Arguments: `fetch` or `files`, the packages, and with `files` the files to install. A
# configuration file that is there stays. Exits with 45 when they cannot be fetched; then nothing has changed.
# With IS_LISTED in the environment, the packages are the user's: they may start their services, and remove no package.
set -eu
mode=$1
packages=$2
shift 2
. lib/apt.sh

# Without Pattern-Only, apt reads an unknown name with a . or + as a regular expression.
options='--no-install-recommends -o APT::Cmd::Pattern-Only=true'
exception=
if [ -n "${IS_LISTED-}" ]; then
  options="$options --no-remove"
  # open-iscsi, for example, does not work before its socket listens. Stops and restarts stay forbidden.
  exception='case " $* " in *" start "*) case "$*" in *haproxy* | *nginx* | *keepalived*) ;; *) exit 0 ;; esac ;; esac'
fi

# No service of quorate may start with its package's configuration: keepalived would be another VRRP router in the
# network. An owner's own policy stays.
policy=/usr/sbin/policy-rc.d
if [ ! -e $policy ] || grep -q 'quorate: nothing starts' $policy; then
  trap 'rm -f $policy' EXIT
  trap 'exit 1' HUP INT TERM
  # It applies only to this boot, because a power cut leaves it behind.
  boot_id=/proc/sys/kernel/random/boot_id
  printf '%s\n' '#!/bin/sh' '# quorate: nothing starts while packages are installed' "$exception" \
    "! grep -qx $(cat $boot_id) $boot_id || exit 101" > $policy.quorate
  chmod 755 $policy.quorate
  sync -d "$policy.quorate"
  mv -f $policy.quorate $policy
fi
# The owner may run an HAProxy that is not from the package, beside the node-local one.
owners=
! systemctl is-active --quiet haproxy.service || owners=haproxy
begin_apt
# dpkg would retry a package whose script fails in every later installation. Only what this run has added is removed.
packages_in() { dpkg-query -W -f='${db:Status-Status} ${binary:Package}\n' | sed -En "s/^($1) //p"; }
install_or_undo() {
  before=$(packages_in 'installed|half-[a-z]+|unpacked|triggers-[a-z]+')
  apt "$@" && return
  failure=$?
  broken=$(packages_in 'half-installed|half-configured|unpacked' | grep -vxF "$before") || exit $failure
  # shellcheck disable=SC2086 # a list
  if dpkg --remove $broken > /dev/null 2>&1; then echo 'removed again:' $broken >&2; fi
  exit $failure
}
# shellcheck disable=SC2086 # a list
if [ "$mode" = fetch ]; then
  # shellcheck disable=SC2119 # It has no options here.
  try_update
  apt $options --download-only install $packages || exit 45
  # Not with --no-download, which fails for a file: source.
  install_or_undo $options install $packages
else
  install_or_undo $options --reinstall install "$@"
  rm -f -- "$@"
fi
# quorate enables the services after it has configured them.
for package in $packages; do
  case $package in "$owners") ;; haproxy|nginx|keepalived) systemctl disable --quiet "$package.service" ;; esac
done
end_apt
# For a virtual package, apt installs one of another name, and every later plan would still miss the listed name.
for package in ${IS_LISTED:+$packages}; do
  dpkg-query -W -f='${db:Status-Status}\n' "$package" 2> /dev/null | grep -qx installed && continue
  echo "$package"
  exit 46
done
