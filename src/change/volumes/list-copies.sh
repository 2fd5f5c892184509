# name: list-copies
# Prints every copy of a local volume. Input: further paths that a volume may have. With `sizes`, it also counts them.
# Fields, between tabs: entry of the store (or nothing), KiB, creation time, inode, owner and mode, move's target, path.
set -eu
. lib/kept-volumes.sh
paths=$(cat)
left=0
[ "${1:-}" != sizes ] || left=10

directories() {
  {
    stores
    printf '%s\n' "$paths"
  } | sed -n 's|^\(/.*\)/[^/]*$|\1|p' | LC_ALL=C sort -u
}

# describe ENTRY DIRECTORY
describe() {
  case $2 in *[[:cntrl:]]*) return ;; esac
  size='' moved=''
  # A large volume must not delay the names of the others.
  if [ $left -gt 0 ]; then size=$(timeout $((2 * TIME_FACTOR)) du -skx "$2") || left=$((left - 2)); fi
  if [ -n "$1" ] && [ -e "$1/$MOVED_MARK_NAME" ]; then
    read -r moved < "$1/$MOVED_MARK_NAME" || true
    # A full disk leaves the mark empty.
    moved=${moved:-another node}
  fi
  # A purge may have been faster.
  about=$(stat -L --printf '%W\t%i\t%u:%a' -- "$2") || { [ ! -e "$2" ]; return; }
  printf '%s\t%s\t%s\t%s\t%s\n' "${1##*/}" "${size%%[!0-9]*}" "$about" "$moved" "$2"
}

directories | while IFS= read -r directory; do
  is_directory "$directory/$KEPT_DIR_NAME" || continue
  for entry in "$directory/$KEPT_DIR_NAME"/*_*; do
    case ${entry##*/} in purging_* | *[!a-z0-9._-]*) continue ;; esac
    is_directory "$entry" || continue
    for path in "$entry"/* "$entry"/.[!.]*; do
      if is_directory "$path"; then describe "$entry" "$path"; fi
    done
  done
done
{
  directories | while IFS= read -r directory; do printf '%s\n' "$directory"/pvc-*_*_*; done
  printf '%s\n' "$paths"
} | LC_ALL=C sort -u | while IFS= read -r path; do
  if [ -d "$path" ]; then describe '' "$path"; fi
done
