# For scripts that run apt. Standard input: proxies, as assignments. Proxies in apt's own configuration go first.
# needrestart, which Ubuntu has, may list services but not restart them.
. lib/sync-disks.sh

export DEBIAN_FRONTEND=noninteractive NEEDRESTART_MODE=l LC_ALL=C.UTF-8
proxies=$(cat)
set -a
eval "$proxies"
set +a
# shellcheck disable=SC2004 # constants are found by their $
lock_seconds=$(($LOCK_DEADLINE_SECONDS * TIME_FACTOR))
deadline=$(($(date +%s) + lock_seconds))
# apt ARGUMENT...: leaves what apt-get printed in $output.
# apt waits for the lock of dpkg, but not for those of its lists and downloads (acquire.cc, pkgAcquire::Setup).
# Some images switch dpkg's syncs off with force-unsafe-io.
apt() {
  while :; do
    code=0
    output=$(apt-get -qq -y -o "DPkg::Lock::Timeout=$lock_seconds" -o DPkg::Options::=--force-confold \
      -o DPkg::Options::=--refuse-unsafe-io \
      -o Acquire::Retries=1 -o Acquire::http::Timeout=$((20 * TIME_FACTOR)) "$@" 2>&1) || code=$?
    case $code$output in
      0*) return 0 ;;
      *'Could not get lock'*) [ "$(date +%s)" -ge "$deadline" ] || { sleep 1; continue; } ;;
    esac
    printf '%s\n' "$output" >&2
    return $code
  done
}
# try_update OPTION...: one broken repository must not stop an installation from another. It may explain a later failure.
# shellcheck disable=SC2120 # Other scripts pass options.
try_update() {
  apt "$@" update 2> /dev/null || true
  printf '%s\n' "$output" | sed -n 's/^./update: &/p' >&2
}
# begin_apt and end_apt enclose all that apt writes. If a power cut came between them, begin_apt repairs apt and dpkg.
begin_apt() {
  eval "$(apt-config shell apt_state Dir::State/d apt_lists Dir::State::Lists/d apt_cache Dir::Cache/d)"
  apt_mark=${apt_state:?}quorate-unsynced
  boot=$(cat /proc/sys/kernel/random/boot_id)
  # If the repair fails, the caller's apt reports why, and the next run tries again.
  if [ -e "$apt_mark" ]; then [ "$(cat "$apt_mark")" != "$boot" ] && repair_apt || return 0; fi
  echo "$boot" > "$apt_mark"
  sync -d "$apt_mark"
}
end_apt() {
  sync_disks "$BOOT_DIR"
  rm -f "$apt_mark"
}
repair_apt() {
  # apt syncs no download, and does not verify a list or package that it already has.
  find "${apt_lists:?}" "${apt_cache:?}" -maxdepth 2 -type f ! -name lock -cnewer "$apt_mark" -delete
  # shellcheck disable=SC2119 # It has no options here.
  try_update
  # apt refuses to run before dpkg has replayed its journal.
  dpkg --force-confold --configure --pending > /dev/null 2>&1
  # apt takes a half-installed package for an installed one.
  halves=$(dpkg-query -W -f='${db:Status-Status} ${binary:Package}=${Version}\n' | sed -n 's/^half-installed //p')
  # shellcheck disable=SC2086 # a list
  apt --no-install-recommends --no-remove --fix-broken --reinstall install $halves
}
