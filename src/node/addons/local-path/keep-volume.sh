#!/bin/sh
# local-path-provisioner's teardown, in BusyBox: moves PARENT/NAME to PARENT/KEPT_DIR_NAME/SECONDS_VOLUME/NAME.
set -eu
# A node that joined by hand has no timer, so its data would never expire.
if [ ! -e "$KEPT_ENABLED_PATH" ] || [ -L "$VOL_DIR" ] || [ ! -d "$VOL_DIR" ]; then exec sh "$USER_SCRIPTS/teardown" "$@"; fi
store=${VOL_DIR%/*}/$KEPT_DIR_NAME
case $VOL_DIR in *[[:cntrl:]]*) echo 'the path of the volume has a control character' >&2; exit 1 ;; esac
if [ -L "$store" ]; then echo "$store is a symbolic link" >&2; exit 1; fi
entry=$store/$(date +%s)_${POD_NAME#*-delete-}
umask 077
if ! error=$(mkdir -p "$entry" 2>&1); then
  echo "$error" >&2
  # Deleting a claim must still free a full disk.
  case $error in *'No space left'* | *'uota exceeded'*) exec sh "$USER_SCRIPTS/teardown" "$@" ;; esac
  exit 1
fi
# The timer cannot read the provisioner's paths from the API.
link=$KEPT_INDEX_DIR/$(echo "$store" | sha256sum | cut -c 1-32)
[ -L "$link" ] || ln -sn "$store" "$link" || [ -L "$link" ]
mv "$VOL_DIR" "$entry/"
echo "kept in $entry"
