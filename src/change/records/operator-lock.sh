#!/bin/sh
set -u
. lib/lock.sh

# A heartbeat with a description takes the lock again after a reboot has cleared it.
[ "$1" != beat ] || [ $# -lt 3 ] || [ -e "$OPERATOR_LOCK_PATH" ] || { shift; set -- take "$@"; }
lock "$@"
