#!/bin/sh
# Gives restored data to the owner of its directory. Arguments: etcd's data directory, and any WAL directory.
set -eu
chown -R --reference="$1" -- "$1/member"
[ -n "${2-}" ] && [ -d "$1/member/wal" ] || exit 0
find "$1/member/wal" -type f -exec mv -t "$2" {} +
rmdir -- "$1/member/wal"
