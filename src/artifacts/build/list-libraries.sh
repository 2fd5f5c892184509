#!/bin/bash
# name: list-libraries
# shellcheck shell=bash
# Prints the libraries that programs load, directly or not. Nothing runs, so the architecture does not matter.
# list-libraries.sh DIRECTORY PROGRAM...
set -euo pipefail
directory=$1
shift
declare -A seen
while [ $# -gt 0 ]; do
  names=$(LC_ALL=C readelf --dynamic "$@" | sed -n 's/.*(NEEDED).*\[\(.*\)\]$/\1/p')
  set --
  for name in $names; do
    # A module may name a library of a merely recommended package.
    if [ -n "${seen[$name]-}" ] || [ ! -e "$directory/$name" ]; then continue; fi
    seen[$name]=1
    echo "$directory/$name"
    set -- "$@" "$directory/$name"
  done
done
