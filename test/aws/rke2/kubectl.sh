#!/bin/sh
# Stands in for kubectl. A node is a file with its labels.
set -eu
shift
case "$1 $2" in
  'get nodes') cd /test/nodes && grep -L "^${6#!}=" -- * | sed 's|^|node/|' ;;
  'label --overwrite')
    node=${3#node/}
    shift 3
    printf '%s\n' "$@" > "/test/nodes/$node"
    ;;
  *) exit 1 ;;
esac
