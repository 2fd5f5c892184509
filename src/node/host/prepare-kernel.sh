#!/bin/sh
# name: prepare-kernel
# Written by quorate. Saves kernel settings to the file in its argument, for `quorate down`, and raises low limits.
set -eu
. lib/kernel.sh

# shellcheck disable=SC2086 # lists
{
  save_settings "$1" $CHANGED_SETTINGS
  raise_settings $MINIMUM_SETTINGS
}
