#!/bin/sh
# Gives ipmitool the password in a file, because fence_ipmilan would put it on the command line.
set -u
exec ipmitool "$@" -f "$QUORATE_PASSWORD_FILE"
