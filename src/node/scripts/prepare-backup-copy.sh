#!/bin/sh
# Prepares a control plane for the copy of a backup. Arguments: directory, archive, its size in bytes.
# Prints `present` if the archive is there already, as in a directory that the control planes share.
set -eu
[ -d "$1" ] || install -d -m 0700 "$1"
if [ -e "$1/$2" ]; then
  echo present
  exit 0
fi
free=$(df -k --output=avail "$1" | tail -n 1)
# The machine's own next backup needs twice the size. etcd may be on this disk, and would stop when it is full.
needed=$(($3 * 3 / 1024 + 64 * 1024))
if [ "$((free))" -lt "$needed" ]; then
  echo "not enough space in $1: $((free / 1024)) MiB free, $((needed / 1024)) MiB needed" >&2
  exit 1
fi
