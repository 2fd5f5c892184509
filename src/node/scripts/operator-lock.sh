#!/bin/sh
set -u
. lib/lock.sh

# A reboot clears the lock, so the next heartbeat takes it again.
[ "$1" != beat ] || [ -e "$OPERATOR_LOCK_PATH" ] || { shift; set -- take "$@"; }
lock "$@"
