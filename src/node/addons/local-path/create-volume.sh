#!/bin/sh
# local-path-provisioner's setup, in BusyBox: closes the parent directory to other users, then runs the user's script.
set -eu
. lib/private-volumes.sh

if may_close "${VOL_DIR%/*}" && has_only_volumes "${VOL_DIR%/*}" "$VOL_DIR"; then chmod go= "${VOL_DIR%/*}"; fi
exec sh "$USER_SCRIPTS/setup" "$@"
