# name: upgrade-packages
# Upgrades the system's packages, except those of Kubernetes and etcd. Arguments: `download` or `install`, and how far
# the container runtime may go: nowhere, `patch` or `latest`. `download` installs nothing. It prints the packages that
# would change, `kept NAME VERSION CANDIDATE REASON` for the runtime's other updates, and `unpackaged PATH`.
set -eu
. lib/apt.sh

mode=$1 scope=${2-}
mkdir -p "$UPGRADE_DIR"
pins=$UPGRADE_DIR/upgrade.pins
log=$UPGRADE_DIR/upgrade.log

# dpkg knows /bin and /sbin under the name that the package used.
package_of() { dpkg-query -S "$1" "${1#/usr}" "$(readlink -f "$1" || echo "$1")" 2>/dev/null | sed -n 's/^\([^ :]*\)[^ ]* \/.*/\1/p'; }
# packages PATTERN PROGRAM...: by name, and by what they contain: an owner's package can have any name.
packages() {
  {
    dpkg-query -W -f='${db:Status-Status} ${Package}\n' | sed '/^not-installed /d; /^config-files /d; s/.* //' | grep -E "$1" || true
    shift
    for program; do
      for path in $(command -v "$program") $(for pid in $(pgrep -x "$program"); do readlink "/proc/$pid/exe"; done | sort -u); do
        package_of "$path"
      done
    done
  } | sort -u
}
is_in() { printf '%s\n' "$2" | grep -qxF -- "$1"; }
version_of() { dpkg-query -W -f='${Version}' "$1"; }
minor_of() { printf '%s\n' "${1#*:}" | sed 's/^\([0-9]*\.[0-9]*\).*/\1/'; }
pin() { printf 'Package: %s\nPin: version %s\nPin-Priority: %s\n\n' "$@"; }

begin_apt
trap end_apt EXIT
[ "$mode" != download ] || apt -o APT::Update::Error-Mode=any update
runtime=$(packages '^(containerd|cri-o|cri-docker|docker|moby-|(runc|crun|conmon)$)' containerd runc crun crio dockerd)
names=$(packages '^(kube|containernetworking|cri-tools|etcd)' kubelet kubeadm etcd; [ -n "$scope" ] || echo "$runtime")

# Pins for this run only: a hold would outlive an interrupted run. The first pin of a version wins.
{
  for name in $names; do pin "$name" "$(version_of "$name")" 9999; done
  for name in $runtime; do
    # CRI-O's minor version follows that of Kubernetes.
    [ "$scope" = patch ] || [ "$name" = cri-o ] || continue
    minor=$(minor_of "$(version_of "$name")")
    for version in $(apt-cache madison "$name" | cut -d '|' -f 2); do
      [ "$(minor_of "$version")" = "$minor" ] || pin "$name" "$version" -1
    done
  done
} > "$pins"
eval "$(apt-config shell preferences Dir::Etc::Preferences/f)"
[ ! -f "${preferences:-}" ] || cat "$preferences" >> "$pins"

# A new kernel is a new package. `upgrade` never removes one.
set -- -o "Dir::Etc::Preferences=$pins" --with-new-pkgs upgrade
apt --simulate "$@"
changing=$(printf '%s\n' "$output" | sed -n 's/^\(Inst\|Remv\) \([^ :]*\).*/\2/p')
for name in $changing; do
  is_in "$name" "$names" || continue
  echo "apt would change $name, which the cluster runs on; hold it first: apt-mark hold $name" >&2
  exit 1
done

report_kept() {
  for name in $runtime; do
    version=$(printf '%s\n' "$output" | sed -n "s/^Inst $name [^(]*(\([^ ]*\).*/\1/p" | grep . || version_of "$name")
    candidate=$(apt-cache policy "$name" | sed -n 's/^ *Candidate: \([0-9]\)/\1/p')
    dpkg --compare-versions "$candidate" gt "$version" || continue
    if [ "$(dpkg-query -W -f='${db:Status-Want}' "$name")" = hold ]; then reason=hold
    elif [ "$(minor_of "$candidate")" != "$(minor_of "$version")" ] && [ "$name" = cri-o ]; then reason=kubernetes
    elif [ "$(minor_of "$candidate")" != "$(minor_of "$version")" ] && [ "$scope" != latest ]; then reason=minor
    elif [ -z "$scope" ]; then reason=excluded
    else reason=dependencies
    fi
    echo "kept $name $version $candidate $reason"
  done
  [ -z "$scope" ] || for program in containerd runc crun crio; do
    path=$(command -v $program) || continue
    [ -n "$(package_of "$path")" ] || echo "unpackaged $path"
  done
}
[ "$mode" != download ] || report_kept
[ -n "$changing" ] || exit 0

if [ "$mode" = download ]; then
  apt --download-only "$@"
  printf '%s\n' "$changing"
else
  # Running containers keep the old shims, and only new containers show that the new runtime works.
  for name in $runtime; do
    is_in "$name" "$changing" || continue
    touch "$REBOOT_REQUIRED_PATH"
    echo "$name" >> "$REBOOT_REQUIRED_PATH.pkgs"
  done
  # In a session of its own, so that dpkg finishes even if quorate is killed. --no-download breaks file: sources.
  APT_LISTCHANGES_FRONTEND=none APT_LISTBUGS_FRONTEND=none UCF_FORCE_CONFFOLD=1 setsid --fork --wait \
    apt-get -q -y -o "DPkg::Lock::Timeout=$lock_seconds" -o DPkg::Options::=--force-confold \
    -o DPkg::Options::=--refuse-unsafe-io "$@" < /dev/null > "$log" 2>&1 || { tail -n 15 "$log" >&2; exit 1; }
fi
