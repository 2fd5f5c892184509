#!/bin/sh
# Appends blocks to a file on etcd's disk as etcd does, for the given seconds. dd prints how long each write took.
directory=/var/lib/etcd
[ -d $directory ] || directory=/var/lib
file=$(mktemp $directory/.quorate-fsync-XXXXXX) || exit
# A file without a name cannot be left behind.
exec 3>>"$file"
rm "$file"
LC_ALL=C timeout "$1" sh -c 'while dd if=/dev/zero of=/proc/self/fd/3 bs=2300 count=1 oflag=append conv=notrunc,fdatasync; do :; done' 2>&1
