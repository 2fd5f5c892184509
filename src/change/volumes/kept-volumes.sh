#!/bin/sh
# list [VOLUME]       prints the KiB, where it has moved, and the directory of each kept volume, oldest first
# restore KEPT PATH   moves the directory back, and prints `restored` unless it is gone
# purge KEPT          deletes the directory, and prints `purged` unless it is gone
set -eu
. lib/kept-volumes.sh

list() {
  left=10
  kept_entries | while IFS= read -r entry; do
    case $entry in *"${1:+_$1}") ;; *) continue ;; esac
    for path in "$entry"/* "$entry"/.[!.]*; do
      is_directory "$path" || continue
      size=
      # A large volume must not delay the names of the others.
      if [ $left -gt 0 ]; then size=$(timeout $((2 * TIME_FACTOR)) du -skx "$path") || left=$((left - 2)); fi
      moved=$(cat "$entry/$MOVED_MARK_NAME" 2> /dev/null) || moved=
      printf '%s%s\t%s\n' "${size%%[!0-9]*}" "${moved:+ $moved}" "$path"
    done
  done
}

restore() (
  lock_store "${1%/*}"
  is_directory "$1" || exit 0
  if [ -f "$2" ] && head -c 64 "$2" | grep -qF "$LOST_VOLUME_TEXT"; then rm -- "$2"; fi
  # Even an empty directory may be the volume of another claim.
  if [ -e "$2" ] || [ -L "$2" ]; then echo occupied; exit 0; fi
  mv -T -- "$1" "$2"
  sync_directories "${2%/*}"
  rmdir -- "${1%/*}" || true
  echo restored
)

case $1 in
  list) list "${2:-}" ;;
  restore) restore "$2" "$3" ;;
  purge) if purge "${2%/*}"; then echo purged; else [ $? = 3 ]; fi ;;
esac
