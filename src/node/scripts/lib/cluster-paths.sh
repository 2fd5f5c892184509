# Which paths a wipe deletes, one on each line. $backups is the directory of backups, which stay.
# shellcheck disable=SC2154 # the script sets $backups

holds_backups() {
  [ -d "$backups" ] || return 1
  case $(realpath -- "$backups")/ in "$(realpath -- "$1")"/*) ;; *) return 1 ;; esac
}

# A link or a mount point is the owner's setup, and may lead to a directory that has other data too.
may_be_shared() { [ -d "$1" ] && { [ -L "$1" ] || mountpoint -q -- "$1" || holds_backups "$1"; }; }

# known_in DIRECTORY: the entries that the cluster is known to make there.
known_in() (
  cd -- "$1" || exit
  patterns=$(echo "$KNOWN_ENTRIES" | sed -n "s|^$1 ||p")
  for name in $patterns; do
    if [ -e "$name" ] || [ -L "$name" ]; then printf '%s\n' "$1/$name"; fi
  done
)

# prune_known DIRECTORY...: removes the subdirectories of known entries, if they are empty.
prune_known() {
  for place; do
    for name in $(echo "$KNOWN_ENTRIES" | sed -n "s|^$place ||p" | tr ' ' '\n' | sed -n 's|/.*||p' | sort -u); do
      rmdir -- "$place/$name" 2>/dev/null
    done
  done
}

# ours PATH...: each path that exists, or only its known entries if it may be shared.
ours() {
  for place; do
    if may_be_shared "$place"; then known_in "$place"; elif [ -e "$place" ]; then printf '%s\n' "$place"; fi
  done
}

component_paths() {
  echo "$COMPONENT_PATHS" | while read -r paths; do
    # A load balancer comes from a package. Only one that quorate has set up loses its configuration.
    for path in $paths; do
      case $path in */10-quorate.conf) [ -e "$path" ] || paths= ;; esac
    done
    # shellcheck disable=SC2086 # a list
    ours $paths
  done
  ours "$SCRIPTS_DIR"
  printf '%s\n' "$UNITS_DIR"/quorate-* "$UNITS_DIR"/*.wants/quorate-* /run/quorate/candidates /run/quorate/operator.*
}

state_paths() {
  state=/var/lib/quorate
  kept=" $KEPT_STATE "
  # Beside journals, drills are reports; on other machines they are faults.
  [ ! -d $state/runs ] || kept="$kept drills "
  if may_be_shared $state; then known_in $state; else find $state -mindepth 1 -maxdepth 1 2>/dev/null; fi |
    while IFS= read -r path; do
      case $kept in *" ${path##*/} "*) ;; *) holds_backups "$path" || ours "$path" ;; esac
    done
}

# on_lines FUNCTION LINES: calls it with each line as an argument.
on_lines() (
  set -f
  IFS='
'
  # shellcheck disable=SC2086 # a list
  "$1" $2
)

# report_kept DIRECTORY...: prints `kept DIRECTORY NAMES`, separated by tabs, where a wipe has left other files.
report_kept() {
  for place; do
    [ -d "$place" ] || continue
    names=$(find "$place/" -mindepth 1 -maxdepth 1 ! -name lost+found ! -empty -printf '%f\n' | sort | head -n 5)
    [ -z "$names" ] || printf 'kept\t%s\t%s\n' "$(realpath -- "$place")" "$(echo "$names" | paste -sd '\t')"
  done
}
