#!/bin/bash
# name: unpack-packages
# shellcheck shell=bash
# Unpacks the programs of Debian packages into one directory: unpack-packages.sh DIRECTORY PACKAGE...
# Older packages have files in /bin, /lib and /sbin, which Debian links to /usr.
set -euo pipefail
root=$1
shift
for name in bin lib lib64 sbin; do
  mkdir -p "$root/usr/$name"
  ln -sfn "usr/$name" "$root/$name"
done
for package; do
  dpkg-deb --fsys-tarfile "$package" |
    tar --extract --directory "$root" --keep-directory-symlink --no-same-owner \
      --exclude=./etc --exclude=./usr/include --exclude=./usr/share --exclude=./var
done
