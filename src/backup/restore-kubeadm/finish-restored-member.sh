# name: finish-restored-member
# Gives restored data to the owner of its directory. Arguments: etcd's data directory, and any WAL directory.
set -eu
chown -R --reference="$1" -- "$1/member"
sync -f "$1"
[ -n "${2-}" ] && [ -d "$1/member/wal" ] || exit 0
# Between file systems, mv would delete the log before its copy is on disk.
cp -a -- "$1/member/wal"/* "$2/"
sync -f "$2"
rm -- "$1/member/wal"/*
rmdir -- "$1/member/wal"
sync -f "$1"
