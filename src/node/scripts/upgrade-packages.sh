#!/bin/sh
# Upgrades the system's packages, except those of Kubernetes, etcd and the container runtime. Argument: `download`,
# which installs nothing and prints the packages that would change, or `install`.
set -eu
. lib/apt.sh

mkdir -p "$UPGRADE_DIR"
pins=$UPGRADE_DIR/upgrade.pins
log=$UPGRADE_DIR/upgrade.log

# By name, and by what they contain: an owner's package can have any name.
protected() {
  {
    for program in kubelet kubeadm containerd runc crun crio dockerd etcd; do
      for path in $(command -v $program) $(for pid in $(pgrep -x $program); do readlink "/proc/$pid/exe"; done); do
        dpkg-query -S "$path" 2>/dev/null | sed -n 's/^\([^ :]*\)[^ ]* \/.*/\1/p'
      done
    done
    dpkg-query -W -f='${Package}\n' |
      grep -E '^(kube|containerd|containernetworking|cri-|docker|moby-|etcd|(runc|crun|conmon)$)' || true
  } | sort -u
}

# Pins for this run only: a hold would outlive an interrupted run. The first pin of a version wins.
names=$(protected)
for name in $names; do
  version=$(dpkg-query -W -f='${Version}' "$name")
  [ -z "$version" ] || printf 'Package: %s\nPin: version %s\nPin-Priority: 9999\n\n' "$name" "$version"
done > "$pins"
eval "$(apt-config shell preferences Dir::Etc::Preferences/f)"
[ ! -f "${preferences:-}" ] || cat "$preferences" >> "$pins"

mode=$1
# A new kernel is a new package. `upgrade` never removes one.
set -- -o "Dir::Etc::Preferences=$pins" --with-new-pkgs upgrade
[ "$mode" != download ] || apt -o APT::Update::Error-Mode=any update
apt --simulate "$@"
changing=$(printf '%s\n' "$output" | sed -n 's/^\(Inst\|Remv\) \([^ :]*\).*/\2/p')
for name in $changing; do
  printf '%s\n' "$names" | grep -qxF -- "$name" || continue
  echo "apt would change $name, which the cluster runs on; hold it first: apt-mark hold $name" >&2
  exit 1
done
[ -n "$changing" ] || exit 0

if [ "$mode" = download ]; then
  apt --download-only "$@"
  printf '%s\n' "$changing"
else
  # In a session of its own, so that dpkg finishes even if quorate is killed. --no-download breaks file: sources.
  APT_LISTCHANGES_FRONTEND=none APT_LISTBUGS_FRONTEND=none UCF_FORCE_CONFFOLD=1 setsid --fork --wait \
    apt-get -q -y -o "DPkg::Lock::Timeout=$lock_seconds" -o DPkg::Options::=--force-confold "$@" \
    < /dev/null > "$log" 2>&1 || { tail -n 15 "$log" >&2; exit 1; }
fi
