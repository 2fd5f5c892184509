#!/bin/sh
# Writes standard input to a file. Arguments: path, mode, a unique word.
set -eu
. lib/sync.sh
umask 022
path=$1
mode=$2
dir=${path%/*}/
temporary=$dir$TEMPORARY_PREFIX$3.0
[ -d "$dir" ] || mkdir -p -- "$dir"
trap 'rm -f -- "$temporary"' EXIT
trap 'exit 1' HUP INT TERM
(umask 077; cat > "$temporary")
chmod -- "$mode" "$temporary"
sync -d -- "$temporary"
mv -fT -- "$temporary" "$path"
sync_directories "$dir"
trap - EXIT
