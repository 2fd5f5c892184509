#!/bin/sh
# Prints the directories of local-path-provisioner: when each was created (or 0), its KiB (or nothing), and its path.
left=10
for path in "$LOCAL_VOLUMES_DIR"/pvc-*_*_*; do
  [ -d "$path" ] || continue
  size=
  # A large volume must not delay the names of the others.
  if [ $left -gt 0 ]; then size=$(timeout $((2 * TIME_FACTOR)) du -sk "$path") || left=$((left - 2)); fi
  printf '%s\t%s\t%s\n' "$(stat -c %W "$path")" "${size%%[!0-9]*}" "$path"
done
