# name: release-machine
# Removes what quorate has added to a host of an adopted cluster. Backups and the load balancer stay. Idempotent.
# Arguments: `check`, `stop` (only the timers) or `remove`; the cluster's id; the directory of backups; packages to keep.
# Exits with 46 if another cluster has the host, and with 47 if a change is unfinished; then nothing has changed.
# Prints `kept WHAT`, separated by a tab, for what stays.
. lib/delete.sh
backups=$3
state=${ADDED_PACKAGES%/*}

[ -e "$ADOPTED_PATH" ] || exit 0
if [ -e "$CLUSTER_PATH" ] || ! grep -qxF "id=$2" "$ADOPTED_PATH"; then exit 46; fi
for mark in $UNFINISHED_MARKS; do
  if [ -e "$mark" ]; then echo "$mark"; exit 47; fi
done

[ "$1" != check ] || exit 0

export SYSTEMCTL_SKIP_SYSV=1
for unit in $UNITS; do
  [ -e "$UNITS_DIR/$unit" ] || continue
  case $unit in
    *.timer) systemctl disable --now --no-reload --quiet "$unit" || exit 1 ;;
  esac
done
# A renewal or a defragmentation must not be cut short.
for unit in $UNITS; do
  for _ in $(seq $((600 * TIME_FACTOR))); do
    case $(systemctl is-active "$unit") in activating | deactivating) sleep 1 ;; *) continue 2 ;; esac
  done
  echo "$unit is still running" >&2
  exit 1
done
[ "$1" = remove ] || exit 0

# dpkg refuses a package that another needs, so the order is found by trying.
purge_packages() {
  left=$(grep -vxF "$(echo "$1" | tr ' ' '\n')" "$ADDED_PACKAGES")
  while [ -n "$left" ]; do
    needed=
    for package in $left; do
      if ! dpkg --dry-run --purge "$package" >/dev/null 2>&1; then needed="$needed $package"; continue; fi
      DEBIAN_FRONTEND=noninteractive dpkg --purge "$package" >/dev/null || return 1
    done
    [ "$needed" != "$left" ] || break
    left=$needed
  done
  [ -z "$left" ] || printf 'kept\tthe packages%s, which others need\n' "$left"
}
if [ -s "$ADDED_PACKAGES" ]; then
  # A locked database must not look like a package that is needed.
  dpkg --purge quorate-no-such-package >/dev/null 2>&1 || { echo 'the package manager is busy' >&2; exit 1; }
  purge_packages "${4:-none}" || exit 1
fi

holds_backups() { case $(realpath -m -- "$backups")/ in "$(realpath -m -- "$1")"/*) ;; *) return 1 ;; esac; }
set --
for unit in $UNITS; do
  [ ! -e "$UNITS_DIR/$unit" ] || systemctl reset-failed "$unit" 2>/dev/null
  set -- "$@" "$TIMER_STAMPS/stamp-$unit"
done
# shellcheck disable=SC2086 # a list
set -- "$@" $ADDED_PATHS
for name in $ADDED_STATE; do holds_backups "$state/$name" || set -- "$@" "$state/$name"; done
# Beside journals, drills are the operator's reports.
[ -d "$state/runs" ] || set -- "$@" "$state/drills"
delete_trees "$@" || exit 1
systemctl daemon-reload

# A directory that a package owns is not quorate's, even if it is empty.
remove_empty() {
  for place; do
    [ ! -d "$place" ] || dpkg-query --search "$place" >/dev/null 2>&1 || rmdir -- "$place" 2>/dev/null
  done
}
# shellcheck disable=SC2086 # a list
remove_empty "$state/backups" $ADDED_DIRECTORIES "$state"
for place in "$backups" "$state/before-restore"; do
  [ -z "$(ls -A "$place" 2>/dev/null)" ] || printf 'kept\t%s\n' "$place"
done
# Last, so that a release that was killed can run again.
rm -f "$ADOPTED_PATH"
remove_empty "${ADOPTED_PATH%/*}"
exit 0
