#!/bin/sh
# Replaces a file and quorate's copy of it, and keeps its time: a newer file would restart its unit.
# Argument: the path. The new content is beside both, with the suffix .new.
set -eu
. lib/sync.sh

touch -r "$1" "$1.new" "$WRITTEN_DIR$1.new"
for path in "$1" "$WRITTEN_DIR$1"; do
  mv -f -- "$path.new" "$path"
  sync_directories "${path%/*}"
done
